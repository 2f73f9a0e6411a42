#!/bin/sh
# Makes the files that kustomization.yaml puts into a secret: the token of an admin, the secret of the members, and a
# certificate with its key. Files that exist stay as they are: put your own certificate there if you have one. To renew
# the certificate, delete weir.pem; ca.pem and ca.key, which stay out of the secret, sign the next one too.
# $WEIR: the command that runs weir in this directory, if `weir` is not on the PATH.
# Usage: credentials.sh [NAMESPACE]
set -eu
umask 077
cd "$(dirname "$0")"
namespace=${1:-default}

random() {
  openssl rand -base64 32 | tr '+/' '-_' | tr -d '='
}
[ -e admin.token ] || echo "weir_admin_$(random)" >admin.token
[ -e members.secret ] || random >members.secret
[ -e weir.pem ] || ${WEIR:-weir} certificate create --force --days 3650 \
  weir-clients "weir-clients.$namespace.svc" "*.weir.$namespace.svc" \
  "weir-clients.$namespace" "weir-clients.$namespace.svc.cluster.local" "*.weir.$namespace.svc.cluster.local" localhost
