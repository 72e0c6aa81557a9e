import java.net.URI;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.fisco.bcos.sdk.BcosSDK;
import org.fisco.bcos.sdk.amop.Amop;
import org.fisco.bcos.sdk.amop.AmopCallback;
import org.fisco.bcos.sdk.amop.AmopMsgOut;
import org.fisco.bcos.sdk.amop.AmopResponse;
import org.fisco.bcos.sdk.amop.AmopResponseCallback;
import org.fisco.bcos.sdk.amop.topic.AmopMsgIn;
import org.fisco.bcos.sdk.amop.topic.TopicType;
import org.fisco.bcos.sdk.crypto.CryptoSuite;
import org.fisco.bcos.sdk.crypto.keypair.CryptoKeyPair;
import org.fisco.bcos.sdk.model.CryptoType;

/** AMOP from this folder's agency to two applications of another, whose config.toml is the first argument. The second is the URL of the sender's metrics. */
public final class Messages {
    private static final int POLLS = 1200;
    private static final int POLL_MILLISECONDS = 50;

    /** Records each message, and answers with it. */
    private static final class Subscriber extends AmopCallback {
        final BlockingQueue<String> received = new LinkedBlockingQueue<>();
        final Amop amop;

        Subscriber(String config) {
            amop = BcosSDK.build(config).getAmop();
        }

        @Override
        public byte[] receiveAmopMsg(AmopMsgIn message) {
            received.add(new String(message.getContent()));
            return ("re: " + new String(message.getContent())).getBytes();
        }
    }

    public static void main(String[] arguments) throws Exception {
        BcosSDK sdk = BcosSDK.build("config.toml");
        Amop sender = sdk.getAmop();
        Subscriber holder = new Subscriber(arguments[0]);
        Subscriber intruder = new Subscriber(arguments[0]);
        Scenario.expect("the result without a subscriber", 100, send(sender, open("orders", "")).getErrorCode());

        holder.amop.subscribeTopic("orders", holder);
        Scenario.expect("the answer", "re: order 17", answerOnceKnown(sender, open("orders", "order 17")));
        Scenario.expect("the request", "order 17", Scenario.next("the request", holder.received));
        Scenario.expect("the peer's topics", List.of("orders"), sdk.getClient(1).getPeers().getPeers().get(0).getTopic());
        String large = "x".repeat(1 << 20);
        Scenario.expect("a large answer arrives whole", true, answerOnceKnown(sender, open("orders", large)).equals("re: " + large));
        holder.received.clear();
        Scenario.expect("the result of 5 MiB", 103, send(sender, open("orders", large.repeat(5))).getErrorCode());

        // Private topics have secp256k1 keys in both editions.
        CryptoSuite keys = new CryptoSuite(CryptoType.ECDSA_TYPE);
        CryptoKeyPair right = keys.createKeyPair();
        CryptoKeyPair wrong = keys.createKeyPair();
        sender.publishPrivateTopicWithHexPublicKeyList("prices", List.of(right.getHexPublicKey()));
        intruder.amop.subscribeTopic("orders", intruder);
        intruder.amop.subscribePrivateTopics("prices", wrong.getHexPrivateKey(), intruder);
        awaitRejection(URI.create(arguments[1]));
        Scenario.expect("the result with only a wrong key", 100, send(sender, closed("prices", "secret")).getErrorCode());

        holder.amop.subscribePrivateTopics("prices", right.getHexPrivateKey(), holder);
        Scenario.expect("the private answer", "re: secret", answerOnceKnown(sender, closed("prices", "secret")));
        Scenario.expect("the private request", "secret", Scenario.next("the private request", holder.received));
        sender.broadcastAmopMsg(closed("prices", "private news"));
        Scenario.expect("the private multicast", "private news", Scenario.next("the private multicast", holder.received));
        Scenario.expect("the result for a sender without keys", 100, send(intruder.amop, closed("prices", "")).getErrorCode());

        // The intruder must have got nothing before this.
        sender.broadcastAmopMsg(open("orders", "news"));
        for (Subscriber subscriber : List.of(holder, intruder)) {
            Scenario.expect("the multicast", "news", Scenario.next("the multicast", subscriber.received));
        }
    }

    /** Only the node shows that a key was checked and rejected. */
    private static void awaitRejection(URI metrics) throws Exception {
        for (int i = 0; i < POLLS; i++) {
            try (var page = metrics.toURL().openStream()) {
                if (new String(page.readAllBytes()).contains("althing_amop_events_total{event=\"key_rejected\"}")) {
                    return;
                }
            }
            Thread.sleep(POLL_MILLISECONDS);
        }
        throw new AssertionError("the wrong key was never rejected");
    }

    private static AmopMsgOut open(String topic, String content) {
        AmopMsgOut out = new AmopMsgOut();
        out.setTopic(topic);
        out.setContent(content.getBytes());
        out.setTimeout(60_000);
        return out;
    }

    private static AmopMsgOut closed(String topic, String content) {
        AmopMsgOut out = open(topic, content);
        out.setType(TopicType.PRIVATE_TOPIC);
        return out;
    }

    private static AmopResponse send(Amop amop, AmopMsgOut out) throws InterruptedException {
        BlockingQueue<AmopResponse> responses = new LinkedBlockingQueue<>();
        amop.sendAmopMsg(out, new AmopResponseCallback() {
            @Override
            public void onResponse(AmopResponse response) {
                responses.add(response);
            }
        });
        return Scenario.next("a response", responses);
    }

    /** A subscription has no acknowledgement, so this asks until the node has learnt of it. */
    private static String answerOnceKnown(Amop amop, AmopMsgOut out) throws InterruptedException {
        AmopResponse response = send(amop, out);
        for (int i = 0; i < POLLS && response.getErrorCode() == 100; i++) {
            Thread.sleep(POLL_MILLISECONDS);
            response = send(amop, out);
        }
        Scenario.expect("the result for " + out.getTopic(), 0, response.getErrorCode());
        return new String(response.getAmopMsgIn().getContent());
    }
}
