import java.math.BigInteger;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import org.fisco.bcos.sdk.BcosSDK;
import org.fisco.bcos.sdk.model.TransactionReceipt;

/** The permission read is withdrawn from all but this folder's certificate. The argument is the config.toml of another application for the same node. */
public final class Readers {
    private static final String REFUSAL = "permission read";

    public static void main(String[] arguments) throws Exception {
        Application reader = new Application(), stranger = new Application(BcosSDK.build(arguments[0]), 1);
        Application.Contract counter = reader.deploy("Counter");
        BlockingQueue<BigInteger> blocks = reader.blocks(), strangersBlocks = stranger.blocks();
        BlockingQueue<String> events = counter.events("1").transactions(), strangersEvents = counter.of(stranger).events("1").transactions();
        Subscriber listener = new Subscriber(reader.sdk), eavesdropper = new Subscriber(stranger.sdk);
        listener.amop.subscribeTopic("own", listener);
        listener.amop.subscribeTopic("all", listener);
        eavesdropper.amop.subscribeTopic("all", eavesdropper);
        eavesdropper.amop.subscribeTopic("other", eavesdropper);

        // All of it works for the stranger at first, so that the silence below means something.
        TransactionReceipt open = counter.of(stranger).send("add", BigInteger.ONE);
        Scenario.reach("the stranger's block", Application.number(open.getBlockNumber()), strangersBlocks);
        Scenario.reach("the stranger's event", open.getTransactionHash(), strangersEvents);
        Sender.answerOnceKnown(eavesdropper.amop, Sender.open("own", "open"));
        Sender.answerOnceKnown(listener.amop, Sender.open("other", "open"));
        eavesdropper.received.clear();

        Scenario.ask("withdraw");
        Scenario.until("the vote at this node", () -> Application.error(stranger.client::getBlockNumber) == 4100);
        Scenario.fails("a query", REFUSAL, stranger.client::getBlockNumber);
        Scenario.fails("a call", REFUSAL, () -> counter.of(stranger).call("total"));
        Scenario.fails("the peers", REFUSAL, stranger.client::getPeers);
        Scenario.expect("the status of a transaction", "4100", counter.of(stranger).send("add", BigInteger.TEN).getStatus());
        Scenario.expect("the result of a filter", -41006, Scenario.next("the filter's result", counter.of(stranger).events("1").statuses()));
        Scenario.expect("the result of its message", 103, Sender.send(eavesdropper.amop, Sender.open("own", "closed")).getErrorCode());
        // Its topics end with its next heartbeat. Until then a request finds it and is refused, with another result.
        Scenario.until("the end of its topics", () -> Sender.send(listener.amop, Sender.open("other", "closed")).getErrorCode() == 100);

        TransactionReceipt closed = counter.send("add", BigInteger.ONE);
        BigInteger height = Application.number(closed.getBlockNumber());
        Scenario.reach("the reader's block", height, blocks);
        Scenario.reach("the reader's event", closed.getTransactionHash(), events);
        Scenario.expect("the total", List.of("2"), counter.call("total"));
        Subscriber announcer = new Subscriber(BcosSDK.build("config.toml"));
        announcer.amop.broadcastAmopMsg(Sender.open("all", "news"));
        Scenario.reach("the reader's multicast", "news", listener.received);

        Scenario.fails("a new connection", "", () -> BcosSDK.build(arguments[0]).getClient(1));
        // This answer follows every frame that the node has pushed to the stranger.
        Scenario.fails("the receipt", REFUSAL, () -> stranger.client.getTransactionReceipt(closed.getTransactionHash()));
        Scenario.expect("the stranger knows the block", false, strangersBlocks.contains(height));
        // The SDK's thread that renews filters can register a new one a second time, so an earlier event may come twice.
        strangersEvents.removeIf(open.getTransactionHash()::equals);
        Scenario.expect("the stranger's events", List.of(), List.copyOf(strangersEvents));
        Scenario.expect("the stranger's messages", List.of(), List.copyOf(eavesdropper.received));
    }
}
