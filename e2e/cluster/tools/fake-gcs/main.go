// Command fake-gcs serves one bucket with fake-gcs-server, and writes a service account's key to service-account.json.
//
//	fake-gcs ADDRESS BUCKET
//
// fake-gcs-server's own command cannot be used, because its XML API accepts uploads only to signed URLs, and answers
// them without the ETag that Google sends.
package main

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"log"
	"net/http"
	"os"
	"strings"

	"github.com/fsouza/fake-gcs-server/fakestorage"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: fake-gcs ADDRESS BUCKET")
	}
	if err := os.WriteFile("service-account.json", serviceAccount(), 0o600); err != nil {
		log.Fatal(err)
	}
	address := os.Args[1]
	server := must(fakestorage.NewServerWithOptions(fakestorage.Options{NoListener: true, PublicHost: address}))
	server.CreateBucketWithOpts(fakestorage.CreateBucketOpts{Name: os.Args[2]})
	log.Fatal(http.ListenAndServe(address, http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		if !strings.HasPrefix(request.Header.Get("Authorization"), "Bearer ey") {
			http.Error(response, "the request has no JSON Web Token", http.StatusUnauthorized)
			return
		}
		if request.Method == http.MethodPut {
			request.URL.RawQuery = "X-Goog-Algorithm=GOOG4-RSA-SHA256"
			response.Header().Set("ETag", `"uploaded"`)
		}
		server.HTTPHandler().ServeHTTP(response, request)
	})))
}

// serviceAccount returns a key file with a new private key.
func serviceAccount() []byte {
	key := must(x509.MarshalPKCS8PrivateKey(must(rsa.GenerateKey(rand.Reader, 2048))))
	return must(json.Marshal(map[string]string{
		"type":           "service_account",
		"client_email":   "backups@example.org",
		"private_key_id": "1",
		"private_key":    string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
	}))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
