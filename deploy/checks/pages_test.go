package checks

import (
	"strings"
	"testing"
)

// Readers failed for want of these words.
func TestPagesKeepTheirAdvice(t *testing.T) {
	for page, phrases := range map[string][]string{
		"add-ons/fisco.md":       {"org.fisco-bcos:solcJ:0.5.2.0", "ca.crt", "agency-a-sdk-key"},
		"guides/applications.md": {"ca.crt", "agency-a-sdk-key"},
		"add-ons/sm.md":          {"Buy the chain certificate if you can", "spec.p2p.allow"},
		"guides/upgrade.md": {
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
