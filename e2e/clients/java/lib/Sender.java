import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicReference;
import org.fisco.bcos.sdk.amop.Amop;
import org.fisco.bcos.sdk.amop.AmopMsgOut;
import org.fisco.bcos.sdk.amop.AmopResponse;
import org.fisco.bcos.sdk.amop.AmopResponseCallback;
import org.fisco.bcos.sdk.amop.topic.TopicType;

/** Makes and sends AMOP messages. */
public final class Sender {
    public static AmopMsgOut open(String topic, String content) {
        AmopMsgOut out = new AmopMsgOut();
        out.setTopic(topic);
        out.setContent(content.getBytes());
        out.setTimeout(60_000);
        return out;
    }

    public static AmopMsgOut closed(String topic, String content) {
        AmopMsgOut out = open(topic, content);
        out.setType(TopicType.PRIVATE_TOPIC);
        return out;
    }

    public static AmopResponse send(Amop amop, AmopMsgOut out) throws InterruptedException {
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
    public static String answerOnceKnown(Amop amop, AmopMsgOut out) throws Exception {
        AtomicReference<AmopResponse> last = new AtomicReference<>();
        Scenario.until("a subscriber of " + out.getTopic(), () -> {
            last.set(send(amop, out));
            return last.get().getErrorCode() != 100;
        });
        Scenario.expect("the result for " + out.getTopic(), 0, last.get().getErrorCode());
        return new String(last.get().getAmopMsgIn().getContent());
    }
}
