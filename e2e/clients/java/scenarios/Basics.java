import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.fisco.bcos.sdk.eventsub.EventLogParams;
import org.fisco.bcos.sdk.model.EventLog;
import org.fisco.bcos.sdk.model.TransactionReceipt;

/** Deploys, calls, sends synchronously and with callbacks, and subscribes to blocks and events. */
public final class Basics {
    private static final int CALLBACKS = 50;

    public static void main(String[] arguments) throws Exception {
        Application application = new Application();
        BlockingQueue<String> blocks = new LinkedBlockingQueue<>();
        application.sdk.getGroupManagerService().registerBlockNotifyCallback((node, block) -> blocks.add(block.getBlockNumber()));

        Application.Contract counter = application.deploy("Counter");
        TransactionReceipt first = counter.send("add", BigInteger.valueOf(7));
        Scenario.expect("the status", "0x0", first.getStatus());
        Scenario.expect("the events of the receipt", 1, first.getLogs().size());
        Scenario.expect("the total", List.of("7"), counter.call("total"));
        Scenario.expect("the status of a revert", "0x16", counter.send("add", BigInteger.ZERO).getStatus());

        // As WeBASE does, with four positions although the event has two topics.
        EventLogParams filter = new EventLogParams();
        filter.setFromBlock("1");
        filter.setToBlock("latest");
        filter.setAddresses(List.of(counter.address));
        filter.setTopics(new ArrayList<>(Arrays.asList(first.getLogs().get(0).getTopics().get(0), null, null, null)));
        BlockingQueue<EventLog> events = new LinkedBlockingQueue<>();
        application.sdk.getEventSubscribe(1).subscribeEvent(filter, (status, logs) -> events.addAll(logs == null ? List.of() : logs));
        EventLog past = Scenario.next("the past event", events);
        Scenario.expect("its transaction", first.getTransactionHash(), past.getTransactionHash());
        Scenario.expect("its block", height(first), past.getBlockNumber());

        BlockingQueue<TransactionReceipt> receipts = new LinkedBlockingQueue<>();
        for (int i = 0; i < CALLBACKS; i++) {
            String data = counter.encode("add", BigInteger.ONE);
            application.processor.sendTransactionAsync(counter.address, data, application.account, Application.into(receipts));
        }
        Set<String> sent = new TreeSet<>(), seen = new TreeSet<>(), heights = new TreeSet<>();
        for (int i = 0; i < CALLBACKS; i++) {
            TransactionReceipt receipt = Scenario.next("a receipt", receipts);
            Scenario.expect("the status in a callback", "0x0", receipt.getStatus());
            sent.add(receipt.getTransactionHash());
            heights.add(height(receipt).toString());
            seen.add(Scenario.next("a new event", events).getTransactionHash());
        }
        Scenario.expect("the transactions of the new events", sent, seen);
        Scenario.expect("the total", List.of(String.valueOf(7 + CALLBACKS)), counter.call("total"));
        while (!heights.isEmpty()) {
            heights.remove(Scenario.next("the notification of the blocks " + heights, blocks));
        }
    }

    private static BigInteger height(TransactionReceipt receipt) {
        return Application.number(receipt.getBlockNumber());
    }
}
