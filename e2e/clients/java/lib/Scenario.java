import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

/** Starts the scenario that the first argument names, and has the checks of all scenarios. */
public final class Scenario {
    private static final int PATIENCE_SECONDS = 120;
    private static final int POLL_MILLISECONDS = 50;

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

    /** Drops the queue's values up to this one. */
    public static <T> void reach(String subject, T wanted, BlockingQueue<T> queue) throws InterruptedException {
        while (!wanted.equals(next(subject, queue))) {}
    }

    /** Polls for a state of which no callback tells. */
    public static void until(String subject, Callable<Boolean> reached) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
        while (!reached.call()) {
            if (System.nanoTime() > end) {
                throw new AssertionError(subject + " never came");
            }
            Thread.sleep(POLL_MILLISECONDS);
        }
    }

    /** Expects an exception whose message has this text. */
    public static void fails(String subject, String text, Callable<?> action) {
        Object result;
        try {
            result = action.call();
        } catch (Exception refused) {
            if (String.valueOf(refused.getMessage()).contains(text)) {
                return;
            }
            throw new AssertionError(subject + ": expected a failure with " + text, refused);
        }
        throw new AssertionError(subject + ": expected a failure, found " + result);
    }

    /** Has the case act on the nodes, and waits until it has (`JavaSdk::run_with`). */
    public static void ask(String action) throws IOException {
        System.out.println("ask: " + action);
        expect("the case's answer", (int) '\n', System.in.read());
    }
}
