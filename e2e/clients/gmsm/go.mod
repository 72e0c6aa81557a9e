module althing.dev/e2e/gmsm

go 1.27.0

require github.com/emmansun/gmsm v0.45.7

require golang.org/x/crypto v0.62.0 // indirect
