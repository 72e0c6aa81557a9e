import java.net.URI;
import java.util.List;
import org.fisco.bcos.sdk.BcosSDK;
import org.fisco.bcos.sdk.amop.Amop;
import org.fisco.bcos.sdk.crypto.CryptoSuite;
import org.fisco.bcos.sdk.crypto.keypair.CryptoKeyPair;
import org.fisco.bcos.sdk.model.CryptoType;

/** AMOP from this folder's agency to two applications of another, whose config.toml is the first argument. The second is the URL of the sender's metrics. */
public final class Messages {
    public static void main(String[] arguments) throws Exception {
        BcosSDK sdk = BcosSDK.build("config.toml");
        Amop sender = sdk.getAmop();
        Subscriber holder = new Subscriber(BcosSDK.build(arguments[0]));
        Subscriber intruder = new Subscriber(BcosSDK.build(arguments[0]));
        Scenario.expect("the result without a subscriber", 100, Sender.send(sender, Sender.open("orders", "")).getErrorCode());

        holder.amop.subscribeTopic("orders", holder);
        Scenario.expect("the answer", "re: order 17", Sender.answerOnceKnown(sender, Sender.open("orders", "order 17")));
        Scenario.expect("the request", "order 17", Scenario.next("the request", holder.received));
        Scenario.expect("the peer's topics", List.of("orders"), sdk.getClient(1).getPeers().getPeers().get(0).getTopic());
        String large = "x".repeat(1 << 20);
        Scenario.expect("a large answer arrives whole", true, Sender.answerOnceKnown(sender, Sender.open("orders", large)).equals("re: " + large));
        holder.received.clear();
        Scenario.expect("the result of 5 MiB", 103, Sender.send(sender, Sender.open("orders", large.repeat(5))).getErrorCode());

        // Private topics have secp256k1 keys in both editions.
        CryptoSuite keys = new CryptoSuite(CryptoType.ECDSA_TYPE);
        CryptoKeyPair right = keys.createKeyPair();
        CryptoKeyPair wrong = keys.createKeyPair();
        sender.publishPrivateTopicWithHexPublicKeyList("prices", List.of(right.getHexPublicKey()));
        intruder.amop.subscribeTopic("orders", intruder);
        intruder.amop.subscribePrivateTopics("prices", wrong.getHexPrivateKey(), intruder);
        awaitRejection(URI.create(arguments[1]));
        Scenario.expect("the result with only a wrong key", 100, Sender.send(sender, Sender.closed("prices", "secret")).getErrorCode());

        holder.amop.subscribePrivateTopics("prices", right.getHexPrivateKey(), holder);
        Scenario.expect("the private answer", "re: secret", Sender.answerOnceKnown(sender, Sender.closed("prices", "secret")));
        Scenario.expect("the private request", "secret", Scenario.next("the private request", holder.received));
        sender.broadcastAmopMsg(Sender.closed("prices", "private news"));
        Scenario.expect("the private multicast", "private news", Scenario.next("the private multicast", holder.received));
        Scenario.expect("the result for a sender without keys", 100, Sender.send(intruder.amop, Sender.closed("prices", "")).getErrorCode());

        // The intruder must have got nothing before this.
        sender.broadcastAmopMsg(Sender.open("orders", "news"));
        for (Subscriber subscriber : List.of(holder, intruder)) {
            Scenario.expect("the multicast", "news", Scenario.next("the multicast", subscriber.received));
        }
    }

    /** Only the node shows that a key was checked and rejected. */
    private static void awaitRejection(URI metrics) throws Exception {
        Scenario.until("the rejection of the wrong key", () -> {
            try (var page = metrics.toURL().openStream()) {
                return new String(page.readAllBytes()).contains("althing_amop_events_total{event=\"key_rejected\"}");
            }
        });
    }
}
