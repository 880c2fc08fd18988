//! Implements `machines`: each call is counted and forwarded. The job decides what is allowed.
use super::{
    bindings::quorate::plugin::machines,
    host_imports::{ImportResult, accept_or_refuse, job_call},
};
use crate::{guest_state::GuestState, own_dry_run};
use quorate_ports::{JobCall, MachineCall};

impl machines::Host for GuestState {
    async fn create(&mut self) -> ImportResult<String> {
        self.call_provider("machines.create", MachineCall::Create).await
    }

    async fn find(&mut self, node: String) -> ImportResult<String> {
        self.call_provider("machines.find", MachineCall::Find(node)).await
    }

    async fn stop(&mut self, node: String) -> ImportResult<()> {
        Ok(self.call_provider("machines.stop", MachineCall::Stop(node)).await?.map(drop))
    }

    async fn delete(&mut self, node: String) -> ImportResult<()> {
        Ok(self.call_provider("machines.delete", MachineCall::Delete(node)).await?.map(drop))
    }
}

impl GuestState {
    async fn call_provider(
        &mut self,
        name: &'static str,
        call: MachineCall,
    ) -> ImportResult<String> {
        let calls = self.begin_journalled_call(name)?;
        self.count_request(call.parts().1.map_or(0, str::len))?;
        let checked = match self.spares_node() && !matches!(call, MachineCall::Find(_)) {
            true => Err(own_dry_run::denial("create, stop or delete a machine")),
            false => Ok(()),
        };
        if let Err(refused) = accept_or_refuse(&*calls, name, || checked).await {
            return Ok(Err(refused));
        }
        Ok(job_call(&*calls, JobCall::Machine(call)).await)
    }
}
