suite: what to do next
templates: [NOTES.txt]
release: {name: althing, namespace: althing-system}
tests:
  - it: names the sample and how to see it
    set: {watch.allNamespaces: true}
    asserts:
      - matchRegexRaw: {pattern: "kubectl apply -f deploy/samples/four-agencies"}
      - matchRegexRaw: {pattern: "rollout status deployment/althing-operator"}
      - matchRegexRaw: {pattern: "set image.registry"}
  - it: names the namespace it may work in
    set: {watch.namespaces: [agency-a], image.registry: registry.example.com}
    asserts:
      - matchRegexRaw: {pattern: "namespace: agency-a"}
      - matchRegexRaw: {pattern: "kubectl -n agency-a get althing"}
      - notMatchRegexRaw: {pattern: "set image.registry"}
