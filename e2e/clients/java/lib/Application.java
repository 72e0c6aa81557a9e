import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.math.BigInteger;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.LinkedBlockingQueue;
import org.fisco.bcos.sdk.BcosSDK;
import org.fisco.bcos.sdk.abi.ABICodec;
import org.fisco.bcos.sdk.client.Client;
import org.fisco.bcos.sdk.client.exceptions.ClientException;
import org.fisco.bcos.sdk.crypto.keypair.CryptoKeyPair;
import org.fisco.bcos.sdk.eventsub.EventLogParams;
import org.fisco.bcos.sdk.model.CryptoType;
import org.fisco.bcos.sdk.model.TransactionReceipt;
import org.fisco.bcos.sdk.model.callback.TransactionCallback;
import org.fisco.bcos.sdk.transaction.manager.TransactionProcessor;
import org.fisco.bcos.sdk.transaction.manager.TransactionProcessorFactory;

/** An application of java-sdk with a new account in one group. */
public final class Application {
    public final BcosSDK sdk;
    public final Client client;
    public final CryptoKeyPair account;
    public final TransactionProcessor processor;
    public final ABICodec codec;

    /** Connects to group 1 with the folder that the scenario runs in. */
    public Application() {
        this(BcosSDK.build("config.toml"), 1);
    }

    public Application(BcosSDK sdk, int group) {
        this.sdk = sdk;
        client = sdk.getClient(group);
        account = client.getCryptoSuite().getCryptoKeyPair();
        processor = TransactionProcessorFactory.createTransactionProcessor(client, account);
        codec = new ABICodec(client.getCryptoSuite());
    }

    /** A callback that puts receipts into the queue. */
    public static TransactionCallback into(BlockingQueue<TransactionReceipt> receipts) {
        return new TransactionCallback() {
            @Override
            public void onResponse(TransactionReceipt receipt) {
                receipts.add(receipt);
            }
        };
    }

    /** Compiles and deploys contracts/NAME.sol. */
    public Contract deploy(String name) throws Exception {
        String edition = client.getCryptoSuite().getCryptoTypeConfig() == CryptoType.SM_TYPE ? "sm" : "ecdsa";
        String compiler = System.getProperty("compilers") + "/solcJ-0.4.25.1-" + edition;
        String source = System.getProperty("contracts") + "/" + name + ".sol";
        Process solc = new ProcessBuilder(compiler, "--combined-json", "abi,bin", source)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        JsonNode compiled = new ObjectMapper().readTree(solc.getInputStream()).get("contracts").get(source + ":" + name);
        TransactionReceipt receipt = processor.sendTransactionAndGetReceipt(null, compiled.get("bin").asText(), account);
        Scenario.expect("the status of the deployment", "0x0", receipt.getStatus());
        return new Contract(receipt.getContractAddress(), compiled.get("abi").asText());
    }

    /** The heights of the blocks that the SDK is notified of from now on. */
    public BlockingQueue<BigInteger> blocks() {
        BlockingQueue<BigInteger> heights = new LinkedBlockingQueue<>();
        sdk.getGroupManagerService().registerBlockNotifyCallback((node, block) -> heights.add(new BigInteger(block.getBlockNumber())));
        return heights;
    }

    /** The code of a query's JSON-RPC error, or 0. */
    public static int error(Callable<?> query) throws Exception {
        try {
            query.call();
            return 0;
        } catch (ClientException refused) {
            return refused.getErrorCode();
        }
    }

    public static BigInteger number(String hex) {
        return new BigInteger(hex.substring(2), 16);
    }

    /** The status of each callback of a filter, and the transaction of each event. */
    public record Subscription(BlockingQueue<Integer> statuses, BlockingQueue<String> transactions) {}

    public final class Contract {
        public final String address;
        public final String abi;

        private Contract(String address, String abi) {
            this.address = address;
            this.abi = abi;
        }

        public String encode(String method, Object... arguments) throws Exception {
            return codec.encodeMethod(abi, method, List.of(arguments));
        }

        /** Subscribes to the contract's events from a block on. */
        public Subscription events(String fromBlock) {
            EventLogParams filter = new EventLogParams();
            filter.setFromBlock(fromBlock);
            filter.setToBlock("latest");
            filter.setAddresses(List.of(address));
            filter.setTopics(List.of());
            Subscription subscription = new Subscription(new LinkedBlockingQueue<>(), new LinkedBlockingQueue<>());
            var events = sdk.getEventSubscribe(client.getGroupId());
            // Without this, the SDK does not renew the filter after a lost connection.
            events.start();
            events.subscribeEvent(filter, (status, logs) -> {
                subscription.statuses.add(status);
                if (logs != null) {
                    logs.forEach(log -> subscription.transactions.add(log.getTransactionHash()));
                }
            });
            return subscription;
        }

        /** The same contract for another application. */
        public Contract of(Application other) {
            return other.new Contract(address, abi);
        }

        public TransactionReceipt send(String method, Object... arguments) throws Exception {
            return processor.sendTransactionAndGetReceipt(address, encode(method, arguments), account);
        }

        /** The results of a call, as text. */
        public List<String> call(String method, Object... arguments) throws Exception {
            var result = processor.executeCall(account.getAddress(), address, encode(method, arguments)).getCallResult();
            Scenario.expect("the status of " + method, "0x0", result.getStatus());
            return codec.decodeMethodToString(abi, method, result.getOutput());
        }
    }
}
