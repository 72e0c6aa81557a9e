import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import org.fisco.bcos.sdk.BcosSDK;
import org.fisco.bcos.sdk.abi.ABICodec;
import org.fisco.bcos.sdk.client.Client;
import org.fisco.bcos.sdk.crypto.keypair.CryptoKeyPair;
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
