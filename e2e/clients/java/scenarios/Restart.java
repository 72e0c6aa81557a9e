import java.math.BigInteger;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import org.fisco.bcos.sdk.BcosSDK;
import org.fisco.bcos.sdk.crypto.CryptoSuite;
import org.fisco.bcos.sdk.crypto.keypair.CryptoKeyPair;
import org.fisco.bcos.sdk.model.CryptoType;
import org.fisco.bcos.sdk.model.TransactionReceipt;

/** An application goes on after its node is killed and started again. The argument is the config.toml of one at another node. */
public final class Restart {
    public static void main(String[] arguments) throws Exception {
        Application application = new Application(), remote = new Application(BcosSDK.build(arguments[0]), 1);
        Application.Contract counter = application.deploy("Counter");
        BlockingQueue<BigInteger> blocks = application.blocks();
        BlockingQueue<String> events = counter.events("1").transactions();
        Subscriber own = new Subscriber(application.sdk), other = new Subscriber(remote.sdk);
        CryptoKeyPair key = new CryptoSuite(CryptoType.ECDSA_TYPE).createKeyPair();
        own.amop.subscribeTopic("news", own);
        own.amop.subscribePrivateTopics("inward", key.getHexPrivateKey(), own);
        other.amop.publishPrivateTopicWithHexPublicKeyList("inward", List.of(key.getHexPublicKey()));
        other.amop.subscribePrivateTopics("outward", key.getHexPrivateKey(), other);
        own.amop.publishPrivateTopicWithHexPublicKeyList("outward", List.of(key.getHexPublicKey()));

        for (String round : List.of("before", "after")) {
            TransactionReceipt receipt = counter.send("add", BigInteger.ONE);
            Scenario.expect("the status " + round, "0x0", receipt.getStatus());
            Scenario.reach("the block " + round, Application.number(receipt.getBlockNumber()), blocks);
            Scenario.reach("the event " + round, receipt.getTransactionHash(), events);
            Scenario.expect("the open topic", "re: " + round, Sender.answerOnceKnown(other.amop, Sender.open("news", round)));
            Scenario.expect("the private subscription", "re: " + round, Sender.answerOnceKnown(other.amop, Sender.closed("inward", round)));
            Scenario.expect("the private publication", "re: " + round, Sender.answerOnceKnown(own.amop, Sender.closed("outward", round)));
            if (round.equals("before")) {
                Scenario.ask("restart");
                // The SDK dials only every 20 s, so it usually misses this block.
                String missed = counter.of(remote).send("add", BigInteger.ONE).getTransactionHash();
                Scenario.reach("the event from the time without a connection", missed, events);
                Scenario.until("the group at the node", () -> !application.sdk.getGroupManagerService().getGroupAvailablePeers(1).isEmpty());
            }
        }
        Scenario.expect("the total", List.of("3"), counter.call("total"));
    }
}
