import java.lang.reflect.InvocationTargetException;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;

/** Starts the scenario that the first argument names, and has the checks of all scenarios. */
public final class Scenario {
    private static final int PATIENCE_SECONDS = 120;

    public static void main(String[] arguments) throws Exception {
        Object rest = Arrays.copyOfRange(arguments, 1, arguments.length);
        int code = 0;
        try {
            Class.forName(arguments[0]).getMethod("main", String[].class).invoke(null, rest);
            System.out.println(arguments[0] + ": passed");
        } catch (InvocationTargetException failed) {
            failed.getCause().printStackTrace();
            code = 1;
        }
        // The SDK's threads would keep the program alive.
        Runtime.getRuntime().halt(code);
    }

    public static void expect(String subject, Object expected, Object found) {
        if (!Objects.equals(expected, found)) {
            throw new AssertionError(subject + ": expected " + expected + ", found " + found);
        }
    }

    /** The next value that a callback has put into the queue. */
    public static <T> T next(String subject, BlockingQueue<T> queue) throws InterruptedException {
        return Objects.requireNonNull(queue.poll(PATIENCE_SECONDS, TimeUnit.SECONDS), subject + " never came");
    }
}
