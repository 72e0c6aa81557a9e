// cert-manager's definitions, against which the sample is checked. Nothing of it is built.
module althing.dev/e2e/cluster/tools/cert-manager

go 1.26.0

require github.com/cert-manager/cert-manager v1.21.3
