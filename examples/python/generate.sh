#!/bin/sh
# Generates the package destiny_client in the working folder, for the gateway at the URL $1. Needs Java.
# This release of OpenAPI Generator is the last stable one whose npm package contains the generator. It reads OpenAPI 3.0.
export JAVA_OPTS="-Dlog.level=error"
exec npx --yes --prefer-offline --package @openapitools/openapi-generator-cli@1.0.18-4.3.1 \
  openapi-generator generate --input-spec "$1/openapi.json?openapi=3.0" --generator-name python --output "$PWD" \
  --additional-properties packageName=destiny_client,generateSourceCodeOnly=true
