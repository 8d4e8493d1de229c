import java.util.Objects;
import java.util.concurrent.Callable;

/** The Java side of `drive` in harness.sh. */
public class Steps {
    interface Step {
        void run() throws Exception;
    }

    static final String[] FAULTS = {"kill_leader", "restart_gateways"};

    /** Later steps depend on this one, so a failure ends the program. */
    static void step(String name, Step step) {
        try {
            step.run();
            System.out.println("ok " + name);
        } catch (Exception | AssertionError e) {
            e.printStackTrace();
            System.out.println("not ok " + name + ": " + e);
            exit(1);
        }
    }

    static void fault(String name) throws Exception {
        System.out.println("fault " + name);
        same(System.in.read(), (int) '\n');
    }

    static void same(Object got, Object want) {
        if (!Objects.equals(got, want))
            throw new AssertionError("got " + got + ", want " + want);
    }

    static void until(Callable<Boolean> condition) throws Exception {
        Exception last = null;
        for (long end = System.nanoTime() + 400_000_000_000L; System.nanoTime() < end; ) {
            try {
                if (condition.call())
                    return;
            } catch (Exception e) {
                last = e;
            }
            Thread.sleep(500);
        }
        throw new AssertionError("timed out; last error: " + last, last);
    }

    static void exit(int status) {
        ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
        Runtime.getRuntime().halt(status);
    }
}
