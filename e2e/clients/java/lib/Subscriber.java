import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.fisco.bcos.sdk.BcosSDK;
import org.fisco.bcos.sdk.amop.Amop;
import org.fisco.bcos.sdk.amop.AmopCallback;
import org.fisco.bcos.sdk.amop.topic.AmopMsgIn;

/** Records each AMOP message, and answers with it. */
public final class Subscriber extends AmopCallback {
    public final BlockingQueue<String> received = new LinkedBlockingQueue<>();
    public final Amop amop;

    public Subscriber(BcosSDK sdk) {
        amop = sdk.getAmop();
    }

    @Override
    public byte[] receiveAmopMsg(AmopMsgIn message) {
        received.add(new String(message.getContent()));
        return ("re: " + new String(message.getContent())).getBytes();
    }
}
