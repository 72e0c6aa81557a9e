package checks

import (
	"strings"
	"testing"
)

// Readers failed for want of these words.
func TestPagesKeepTheirAdvice(t *testing.T) {
	for page, phrases := range map[string][]string{
		"contracts.md":               {"org.fisco-bcos:solcJ:0.5.2.0"},
		"operations/applications.md": {"ca.crt", "agency-a-sdk-key"},
		"operations/sm-authority.md": {"Take the first way", "spec.p2p.allow"},
		"operations/install.md": {
			"kubectl apply --server-side --force-conflicts -f crds/manifests",
			"helm upgrade althing-crds charts/althing-crds --force-conflicts",
		},
	} {
		t.Run(page, func(t *testing.T) {
			text := string(readFile(t, inRoot("docs", page)))
			for _, phrase := range phrases {
				if !strings.Contains(text, phrase) {
					t.Errorf("%q is missing", phrase)
				}
			}
		})
	}
}
