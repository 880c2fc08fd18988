import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.security.Permission;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.apache.cassandra.tools.NodeTool;

/**
 * Runs Cassandra's nodetool for many callers in one JVM. It prints its port on loopback.
 *
 * <p>A request has one argument on each line, and ends with an empty line. The answer has the exit
 * status, the standard error and the standard output, separated by NUL. It must compile on Java 8.
 */
@SuppressWarnings("removal")
public class WarmNodetool {
    static class Call {
        final ByteArrayOutputStream out = new ByteArrayOutputStream();
        final ByteArrayOutputStream err = new ByteArrayOutputStream();
        String answer;

        /** Only the first exit counts: nodetool catches the error that stands in for it. */
        void exit(int status) {
            if (answer == null) answer = status + "\0" + err + "\0" + out;
        }
    }

    static final ThreadLocal<Call> CALL = ThreadLocal.withInitial(Call::new);

    static PrintStream redirect(Function<Call, OutputStream> stream) {
        return new PrintStream(new OutputStream() {
            @Override
            public void write(int value) throws IOException {
                stream.apply(CALL.get()).write(value);
            }
        });
    }

    static void serve(Socket accepted) {
        try (Socket caller = accepted) {
            BufferedReader request = new BufferedReader(new InputStreamReader(caller.getInputStream()));
            List<String> words = new ArrayList<>();
            for (String line; (line = request.readLine()) != null && !line.isEmpty(); ) words.add(line);
            try {
                NodeTool.main(words.toArray(new String[0]));
            } catch (Throwable error) {
                System.err.print("Exception in thread \"main\" ");
                error.printStackTrace();
                CALL.get().exit(1);
            }
            caller.getOutputStream().write(CALL.get().answer.getBytes());
        } catch (IOException callerHasGivenUp) {
            // Nobody waits for the answer.
        }
    }

    public static void main(String[] arguments) throws IOException {
        ServerSocket listener = new ServerSocket(0, 100, InetAddress.getLoopbackAddress());
        System.setSecurityManager(new SecurityManager() {
            @Override
            public void checkPermission(Permission permission) {}

            @Override
            public void checkExit(int status) {
                CALL.get().exit(status);
                throw new Error("exit");
            }
        });
        System.out.println(listener.getLocalPort());
        System.setOut(redirect(call -> call.out));
        System.setErr(redirect(call -> call.err));
        while (true) {
            Socket caller = listener.accept();
            new Thread(() -> serve(caller)).start();
        }
    }
}
