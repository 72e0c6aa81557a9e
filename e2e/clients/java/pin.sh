#!/usr/bin/env bash
# pin.sh NAME GROUP:ARTIFACT:VERSION writes sdks/NAME.txt: the jars that Maven resolves for an SDK, without those that no scenario loads.
set -euo pipefail
unused='^org.projectlombok:|^io.netty:netty-(codec-|handler-|resolver-|transport-(classes|rxtx|sctp|udt|native-(epoll|kqueue)))'
unused+='|^(com.alibaba:druid|com.github.(jnr|stefanbirkner)|junit|net.bytebuddy|org.(hamcrest|mockito|objenesis|ow2.asm)):'
IFS=: read -r group artifact version <<<"$2"
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cat >"$folder/pom.xml" <<POM
<project>
  <modelVersion>4.0.0</modelVersion><groupId>pin</groupId><artifactId>pin</artifactId><version>1</version>
  <dependencies><dependency>
    <groupId>$group</groupId><artifactId>$artifact</artifactId><version>$version</version>
    <exclusions><exclusion><groupId>org.ethereum</groupId><artifactId>solcJ-all</artifactId></exclusion></exclusions>
  </dependency></dependencies>
</project>
POM
mvn --quiet --batch-mode --file "$folder/pom.xml" dependency:list -DincludeScope=runtime -DoutputAbsoluteArtifactFilename -DoutputFile="$folder/list"
# A line is GROUP:ARTIFACT:jar[:CLASSIFIER]:VERSION:SCOPE:FILE.
sed -nE 's/^ +([^ ]+):(compile|runtime):([^ ]+\.jar).*/\1 \3/p' "$folder/list" | grep -vE "$unused" | sort | while read -r coordinate file; do
  echo "$(sha256sum <"$file" | cut -d ' ' -f 1) $coordinate"
done >"$(dirname "$0")/sdks/$1.txt"
