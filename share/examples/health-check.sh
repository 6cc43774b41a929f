#!/bin/sh
# Succeeds if the node can serve requests: health-check.sh HOST:PORT [leader]. Load balancers can do
# that themselves: GET /readyz is answered with 200 by every queen that can serve requests, GET /leader
# by the leader alone. For a node with TLS, set HIVE_TLS_CA.
exec curl --fail --silent --output /dev/null --max-time 2 ${HIVE_TLS_CA:+--cacert "$HIVE_TLS_CA"} \
    "http${HIVE_TLS_CA:+s}://${1:?HOST:PORT}/${2:-readyz}"
