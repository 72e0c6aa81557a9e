// Lookup is what the cluster's own cases run in a pod: it asks the name service, writes to a volume, serves, stays.
//
//	lookup write FILE     writes FILE and reads it back
//	lookup name NAME      prints the addresses of NAME once it has some
//	lookup read FILE      prints what FILE holds
//	lookup serve PORT     accepts connections until it is told to end
//	lookup dial ADDRESS   connects to HOST:PORT, and tries again until that works
//	lookup stay           stays until it is told to end
//	lookup mutate NAME    prints a certificate for NAME, and serves an admission webhook on port 8443
//	lookup post URL CA JSON   prints the answer of a server under the authority CA (PEM in base64), or why there is none
//	lookup post URL CA JSON FILE   the same, with the content of FILE as a bearer token
//
// Each prints one line; what ends well ends with 0, else with 1.
package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// patience is how long a name or a listener may take to appear.
const patience = time.Minute

func main() {
	if err := do(os.Args[1:]); err != nil {
		fmt.Println("failed:", err)
		os.Exit(1)
	}
}

func do(args []string) error {
	switch {
	case len(args) == 2 && args[0] == "write":
		return write(args[1])
	case len(args) == 2 && args[0] == "name":
		return name(args[1])
	case len(args) == 2 && args[0] == "read":
		found, err := os.ReadFile(args[1])
		fmt.Println(string(found))
		return err
	case len(args) == 2 && args[0] == "serve":
		listener, err := net.Listen("tcp", ":"+args[1])
		if err != nil {
			return err
		}
		go answer(listener)
		stay()
		return nil
	case len(args) == 2 && args[0] == "dial":
		return dial(args[1])
	case len(args) == 1 && args[0] == "stay":
		stay()
		return nil
	case len(args) == 2 && args[0] == "mutate":
		return mutate(args[1])
	case len(args) == 4 && args[0] == "post":
		return post(args[1], args[2], args[3], "")
	case len(args) == 5 && args[0] == "post":
		token, err := os.ReadFile(args[4])
		if err != nil {
			return err
		}
		return post(args[1], args[2], args[3], string(token))
	default:
		return fmt.Errorf("%q: accepted are write FILE, read FILE, name NAME, serve PORT, stay, mutate NAME, post URL CA JSON", args)
	}
}

func stay() {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGINT, syscall.SIGTERM)
	fmt.Println("staying as user", os.Getuid())
	<-stop
}

// answer accepts and hangs up.
func answer(listener net.Listener) {
	for {
		connection, err := listener.Accept()
		if err != nil {
			return
		}
		connection.Close()
	}
}

func write(file string) error {
	const text = "kept"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return err
	}
	found, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if string(found) != text {
		return fmt.Errorf("%s holds %q instead of %q", file, found, text)
	}
	fmt.Println("wrote", file, "as user", os.Getuid())
	return nil
}

func name(wanted string) error {
	deadline := time.Now().Add(patience)
	for {
		found, err := net.LookupHost(wanted)
		if err == nil {
			slices.Sort(found)
			fmt.Println(wanted, "is", strings.Join(found, " "))
			return nil
		}
		if time.Now().After(deadline) {
			return err
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func post(url, authority, body, token string) error {
	text, err := base64.StdEncoding.DecodeString(authority)
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	dialer := net.Dialer{Timeout: 2 * time.Second}
	transport := http.Transport{DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{RootCAs: roots}}
	request, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := (&http.Client{Transport: &transport, Timeout: patience}).Do(request)
	if err != nil {
		fmt.Println(err)
		return nil
	}
	_, err = io.Copy(os.Stdout, answer.Body)
	return err
}

func mutate(name string) error {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return err
	}
	listener, err := tls.Listen("tcp", ":8443", &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}})
	if err != nil {
		return err
	}
	fmt.Println(base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	return http.Serve(listener, http.HandlerFunc(addNodeSelector))
}

// addNodeSelector answers the review of a StatefulSet as a policy engine does.
func addNodeSelector(answer http.ResponseWriter, request *http.Request) {
	var review struct{ Request struct{ UID string } }
	if err := json.NewDecoder(request.Body).Decode(&review); err != nil {
		http.Error(answer, err.Error(), http.StatusBadRequest)
		return
	}
	patch := []byte(`[{"op": "add", "path": "/spec/template/spec/nodeSelector", "value": {"kubernetes.io/os": "linux"}}]`)
	answer.Header().Set("Content-Type", "application/json")
	json.NewEncoder(answer).Encode(map[string]any{
		"apiVersion": "admission.k8s.io/v1",
		"kind":       "AdmissionReview",
		"response":   map[string]any{"uid": review.Request.UID, "allowed": true, "patchType": "JSONPatch", "patch": patch},
	})
}

func dial(address string) error {
	for deadline := time.Now().Add(patience); ; time.Sleep(200 * time.Millisecond) {
		connection, err := net.DialTimeout("tcp", address, time.Second)
		if err == nil {
			fmt.Println("connected")
			return connection.Close()
		}
		if time.Now().After(deadline) {
			return err
		}
	}
}
