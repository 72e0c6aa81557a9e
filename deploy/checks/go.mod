// Checks of what installs and watches Althing: scripts/check/charts.sh runs them.
module althing.dev/deploy/checks

go 1.27.0

require (
	github.com/yuin/gopher-lua v1.1.2
	go.yaml.in/yaml/v3 v3.0.6
)
