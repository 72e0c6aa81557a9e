package checks

import (
	"fmt"
	"slices"
	"testing"
)

func rulesOf(value object) []object {
	var rules []object
	list, _ := value["rules"].([]any)
	for _, rule := range list {
		rules = append(rules, rule.(object))
	}
	return rules
}

func texts(value any) []string {
	var found []string
	list, _ := value.([]any)
	for _, text := range list {
		found = append(found, text.(string))
	}
	return found
}

func TestNoRightIsAWildcard(t *testing.T) {
	for _, overlay := range []string{"hosted", "per-agency"} {
		rules := 0
		for _, value := range kustomized(t, "deploy/kustomize/overlays/"+overlay) {
			for _, rule := range rulesOf(value) {
				rules++
				for _, list := range []string{"apiGroups", "resources", "verbs"} {
					if slices.Contains(texts(rule[list]), "*") {
						t.Errorf("%s %s: %v", overlay, identity(value), rule)
					}
				}
			}
		}
		if rules == 0 {
			t.Errorf("%s has no rules at all", overlay)
		}
	}
}

func TestPerAgencyHasOnlyItsRoleBesideTheLedgers(t *testing.T) {
	for _, value := range kustomized(t, "deploy/kustomize/overlays/per-agency") {
		wanted := "agency-a-operator"
		if (value["kind"] == "Role" || value["kind"] == "RoleBinding") && textAt(value, "metadata", "name") == "althing-operator" {
			wanted = "agency-a"
		}
		if textAt(value, "metadata", "namespace") != wanted {
			t.Errorf("%s", identity(value))
		}
		subjects, _ := value["subjects"].([]any)
		for _, subject := range subjects {
			// A subject without a namespace is not one of the binding's: the API server refuses it.
			if textAt(subject, "namespace") != "agency-a-operator" {
				t.Errorf("%s binds %v", identity(value), subject)
			}
		}
	}
}

func TestGroupsAreWrittenByNobodyWhoWasNotBoundByHand(t *testing.T) {
	writers := 0
	for _, value := range append(kustomized(t, "deploy/kustomize/overlays/hosted"), manifestsIn(t, inRoot("crds/policies"))...) {
		for _, rule := range rulesOf(value) {
			writes := slices.ContainsFunc(texts(rule["verbs"]), func(verb string) bool {
				return !slices.Contains([]string{"get", "list", "watch"}, verb)
			})
			if !writes || !slices.Contains(texts(rule["resources"]), "ledgergroups") {
				continue
			}
			writers++
			labels, _ := at(value, "metadata", "labels").(object)
			for _, role := range []string{"view", "edit", "admin"} {
				if labels[fmt.Sprintf("rbac.authorization.k8s.io/aggregate-to-%s", role)] != nil {
					t.Errorf("%s is aggregated to %s", identity(value), role)
				}
			}
		}
	}
	if writers != 1 {
		t.Errorf("one role writes groups, found %d", writers)
	}
}

func TestOperatorCannotGetAStatus(t *testing.T) {
	for _, overlay := range []string{"hosted", "per-agency"} {
		for _, value := range kustomized(t, "deploy/kustomize/overlays/"+overlay) {
			for _, rule := range rulesOf(value) {
				if slices.Contains(texts(rule["resources"]), "agencies/status") && slices.Contains(texts(rule["verbs"]), "get") {
					t.Errorf("%s %s: %v", overlay, identity(value), rule)
				}
			}
		}
	}
}

func TestOperatorAdmitsOnlyMonitoringWhenNothingIsSet(t *testing.T) {
	for way, objects := range map[string][]object{
		"hosted":     kustomized(t, "deploy/kustomize/overlays/hosted"),
		"per-agency": kustomized(t, "deploy/kustomize/overlays/per-agency"),
		"chart":      rendered(t, "althing", "charts/althing"),
	} {
		var admitted []string
		for _, value := range objects {
			rules, _ := at(value, "spec", "ingress").([]any)
			for _, rule := range rules {
				peers, _ := at(rule, "from").([]any)
				if len(peers) == 0 {
					admitted = append(admitted, "everybody")
				}
				for _, peer := range peers {
					admitted = append(admitted, textAt(peer, "namespaceSelector", "matchLabels", "kubernetes.io/metadata.name"))
				}
			}
		}
		if !slices.Equal(admitted, []string{"monitoring"}) {
			t.Errorf("%s: wanted a NetworkPolicy that admits monitoring, found rules for %q", way, admitted)
		}
	}
}
