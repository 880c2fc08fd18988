//! The stages of a command as an enum, so that the compiler finds a stage without code.
use crate::{Failure, Host, Node};

/// The names of a command's stages. Derive it for an enum whose variants have no fields.
///
/// The variant `SeedsAgain` is the stage `seeds-again`; `#[stage(name = "scm-1")]` gives a variant
/// another name. Plan with [`Stages::name`], and match on [`Node::stage`].
pub trait Stages: Sized {
    /// Returns the stage's name in the plan.
    fn name(&self) -> &'static str;
    /// Returns the stage with this name.
    fn from_name(name: &str) -> Option<Self>;
}

impl<H: Host> Node<H> {
    /// Returns the stage of this run.
    ///
    /// # Errors
    /// Code `unknown-stage`: the plan has a stage that `S` lacks.
    pub fn stage<S: Stages>(&self) -> Result<S, Failure> {
        let name = &self.context().stage;
        S::from_name(name).ok_or_else(|| Failure::unknown_stage(name))
    }
}

#[cfg(test)]
mod tests {
    use crate::{Stages, testing::Scripted};

    #[derive(Debug, PartialEq, Stages)]
    enum Step {
        Check,
        SeedsAgain,
        #[stage(name = "scm-1")]
        FirstMode,
    }

    #[test]
    fn stage_is_a_variant_or_a_failure() {
        let host = Scripted::new([]);
        let stage = |name| host.node_in(name, "UN").stage::<Step>();
        for (name, step) in
            [("check", Step::Check), ("seeds-again", Step::SeedsAgain), ("scm-1", Step::FirstMode)]
        {
            assert_eq!(step.name(), name);
            assert_eq!(stage(name), Ok(step));
        }
        assert_eq!(stage("first-mode").unwrap_err().code, "unknown-stage");
    }
}
