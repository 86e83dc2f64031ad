#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# KMIP applications through two gateways and three members: failover, revocation, expiry, the kit and bad input.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kmip_apps.sh
. "$here/tests/lib/kmip_apps.sh"
t "a cluster is up" up
cd "$DIR" || exit 1
mkdir -m 700 kit && (umask 077 && for role in po co; do echo "$role = $(<"$(pin $role)")"; done >kit/cluster.secrets)
command="$BUILD/ringkeep app"
here_only="--kmip --gateway gateway/gateway.conf"
both="kmip, connect('127.0.0.2')"
unknown() { refused_text 1 'no application has this certificate' pykmip "$1" 'kmip.locate()'; }
finds_master() { pykmip "$1" "assert kmip.get('$(<master.id)').value.hex() == '$(<master.hex)'"; }
as_file() { # as_file NAME [CERTIFICATE]: the lines of db.py, for NAME.crt and NAME.key
    sed "s|cert=\"[^\"]*\", key=\"[^\"]*\"|cert=\"$DIR/${2:-$1.crt}\", key=\"$DIR/$1.key\"|" db.py >"$1.py"
}
request() { openssl req -new -newkey "${2:-rsa:2048}" -nodes -keyout "$1.key" -subj "/CN=$1" -out "$1.csr" 2>/dev/null; }
issue() { # issue NAME ISSUER EXTENSIONS
    local by=(-CA "$2.crt" -CAkey "$2.key")
    [ "$1" != "$2" ] || by=(-signkey "$1.key")
    request "$1" && openssl x509 -req -in "$1.csr" "${by[@]}" -days 90 -extfile <(printf '%b\n' "$3") -out "$1.crt" 2>/dev/null
}
says() { admin m1 status "${@:2}" | tr -s ' \n' ' ' | grep -E "$1"; }
quiet() { says MEMBER && ! says 'KMIP applications'; }

# -- a member watches expiry without a monitoring endpoint, and whatever its clients are named --
request early && openssl x509 -req -in early.csr -signkey early.key -days 5 -out early.crt 2>/dev/null
t "a certificate is stored as a gateway stores it" client cert import demo early.crt --label kmip-client/early --pin-file "$(pin demo)"
t "status reports that certificate" wait_ok 120 "the report" says 'first that of early in [45] days'
t "that certificate is deleted" client cert delete demo kmip-client/early --pin-file "$(pin demo)"

# -- setup --
t "setup refuses a wildcard for KMIP" refused_text 2 'at which KMIP clients reach' gateway_setup gateway 1 --kmip-address 0.0.0.0
t "a gateway runs without KMIP" gateway_setup gateway 1 --kit kit
t "app add names the missing step" refused_text 2 "first run 'ringkeep-gateway setup --kmip'" app add db
before=$(cksum <gateway/gateway.conf)
t "setup refuses a busy port for KMIP" refused_text 2 'give another --kmip-address' gateway_setup gateway 1 --kmip-address "127.0.0.1:$((BASE + 1792))"
t "a keyring without the policy gets a key" make_key precious
t "setup does not change that keyring's policy" refused_text 1 'readable_derived' \
    kmip_setup gateway 1 --kmip-keyring demo --kmip-pin-file "$(pin demo)"
t "that keyring keeps its key" refused_text 0 precious client key list demo --pin-file "$(pin demo)"
t "setup turns on KMIP at the running gateway" refused_text 0 'serves KMIP' kmip_setup gateway 1 --kit kit
t "gateway.conf is unchanged" is "$(cksum <gateway/gateway.conf)" "$before"
pid=$(gateway_pid gateway)
t "a repeated setup does not restart the gateway" is "$(kmip_setup gateway 1 --kit kit >/dev/null && gateway_pid gateway)" "$pid"
t "setup refuses another keyring for KMIP" refused_text 2 'omit --kmip-keyring' kmip_setup gateway 1 --kmip-keyring other
t "a second gateway takes the passwords from the kit" kmip_setup gateway2 2 --kit kit
t "the server's certificate names its purpose" refused_text 0 'Server Authentication' openssl x509 -in gateway/tls.crt -noout -ext extendedKeyUsage
transit() { curl -sS -m 60 --cacert gateway/ca.crt -H "X-Vault-Token: $(gateway gateway root-token --quiet)" "https://127.0.0.1:$((BASE + 1797))/v1/$1"; }
t "the transit API does not serve KMIP's keyring" refused_text 0 "no mount 'kmip'" transit kmip/keys/master

# -- two gateways --
t "a dry run writes nothing" is "$(app add db --dry-run --no-fetch-keys | tail -n 1)$(find . -name db)" 'nothing was changed (dry run)'
t "the keyring has a grace period" is "$(lines db.py add db --fetch-keys 2>&1)" ''
t "the lines name both gateways" grep -F '"127.0.0.1,127.0.0.2"' db.py
t "the key is private and not printed" is "$(stat -c %a db db/client.{key,pem} | xargs; grep -c PRIVATE printed)" $'700 600 600\n0'
t "a key is created at the first gateway" pykmip db.py \
    "uid = create(kmip, 'master'); open('master.id', 'w').write(uid); open('master.hex', 'w').write(kmip.get(uid).value.hex())"
HOST=127.0.0.2 t "the second gateway returns that key" finds_master db.py
t "the access log names the application" wait_ok 30 "the line" grep '"name":"db"' gateway2/access.log
kill -KILL "$(gateway_pid gateway)"
t "the application survives the loss of the first gateway" finds_master db.py
t "the first gateway returns" gateway_setup gateway 1
AT=gateway2 t "a repeated add changes nothing, also at the other gateway" refused_text 0 'nothing to change' app add db
rm db/client.crt
t "add resumes after an interruption" app add db
t "the resumed application works" finds_master db.py

# -- isolation and fetching --
t "a second application is added" lines web.py add web --no-fetch-keys
t "it cannot get the first one's key" refused_text 1 'belongs to another client' finds_master web.py
t "it cannot register a key without the option" refused_text 1 'app add web --kmip --fetch-keys' pykmip web.py \
    'from kmip.pie.objects import *; kmip.register(SymmetricKey(enums.CryptographicAlgorithm.AES, 256, bytes(32)))'
t "a repeated add grants the option" refused_text 0 'fetch keys +yes' app add web --fetch-keys
t "the application then fetches its new keys" wait_ok 30 "the option" pykmip web.py 'kmip.get(create(kmip))'
echo '[{"id": "42", "key": "000102030405060708090a0b0c0d0e0f"}]' >old.json
t "kmip-import takes an application as the owner" gateway gateway kmip-import old.json --owner web/client.crt
t "the application gets the imported key" pykmip web.py 'assert kmip.get("42").value == bytes(range(16))'
while read -r program text; do
    t "the lines for $program name the gateway" refused_text 0 "$text" app add web --program "$program"
done <<END
mysql "server_addr": "127.0.0.1"
mongodb serverName: "127.0.0.1,127.0.0.2"
pg_tde cannot also name the gateway 127.0.0.2
ceph rgw_crypt_kmip_addr = 127.0.0.1:$KMIP_PORT
barbican host = 127.0.0.1,127.0.0.2
openbao endpoint += "127.0.0.1:$KMIP_PORT"
END
t "add warns of an address that the certificate lacks" refused_text 0 'ringkeep: warning: .* not valid for balancer.example' \
    app add web --address balancer.example --program ceph --days 400
t "replace remembers the program and the address" refused_text 0 'rgw_crypt_kmip_addr = balancer.example:5696' app replace web --kubernetes web.yaml
t "replace remembers the validity" refused_text 1 'will expire' openssl x509 -in web/client.crt -noout -checkend $((401 * 86400))
t "the Secret has the new key" grep -F "  client.key: \"$(base64 -w0 web/client.key)\"" web.yaml

# -- rotate, replace and remove --
cp db/client.crt first.crt && cp db/client.key first.key && as_file first
t "rotate prints how to end the old certificate" refused_text 0 'app rotate db --kmip --end-old' app rotate db
t "the old certificate still works" finds_master first.py
t "the new certificate works" finds_master db.py
t "a second rotation must wait" refused_text 6 'earlier rotation is unfinished' app rotate db
t "--end-old ends the old certificate at both gateways" pykmip first.py "refused_after('$command rotate db --end-old $here_only', $both)"
t "replace ends the certificate at both gateways" pykmip db.py "refused_after('$command replace db $here_only', $both)"
t "the replacement keeps the keys and the right to fetch them" finds_master db.py
t "remove ends open connections at both gateways" pykmip db.py "refused_after('$command remove db $here_only', $both)"
for host in 127.0.0.{1,2}; do HOST=$host t "$host refuses a new connection" unknown db.py; done
t "add does not undo the removal" refused_text 2 'removed or replaced' app add db --adopt-keys
t "the name is refused while it owns keys" refused_text 2 'add --adopt-keys' app add db --out db2
t "that refusal has written nothing" test ! -e db2
t "--adopt-keys takes the name" lines db.py add db --out db2 --adopt-keys --fetch-keys
t "the new application has the keys" finds_master db.py
audited() { cat m*/audit/*.log | grep -F "certificate role $1" | grep -F 'name=kmip/db'; }
for change in created changed deleted; do t "the audit log says that the application was $change" wait_ok 60 "the record" audited $change; done

# -- requests and certificates --
request array && issue appliance appliance extendedKeyUsage=serverAuth && request weak rsa:1024
t "a request is certified" app add array array.csr --no-fetch-keys
t "issuer.crt verifies that certificate" openssl verify -x509_strict -purpose sslclient -CAfile array/issuer.crt array/client.crt
as_file array array/client.crt && as_file appliance
t "the device connects with its own key" pykmip array.py 'create(kmip)'
t "a repeated request changes nothing" refused_text 0 'nothing to change' app add array array.csr
t "the lines say that the directory lacks the key" refused_text 0 'has its own key' app add array array.csr
t "an unregistered certificate is refused" unknown appliance.py
{ printf '\xef\xbb\xbf' && sed 's/$/\r/' appliance.key appliance.crt; } >saved.pem
t "a certificate for servers is taken from a file with a BOM and its key" app add appliance saved.pem --no-fetch-keys
t "that certificate is admitted" pykmip appliance.py 'create(kmip)'
t "its key was not copied" is "$(grep -rl PRIVATE appliance)" ''
t "list names the applications" is "$(app list --json | json '" ".join(r["name"] for r in d["rows"])')" "appliance array db web"
t "show counts the objects" refused_text 0 '^objects +1$' app show array
as_client() { "$BUILD/ringkeep" app "$@" --socket m1/ctl/admin.sock; }
t "show without --kmip names that option" refused_text 5 'repeat the command with --kmip or --transit' as_client show web
for line in "remove web" "remove web --dry-run" "rotate web" "rotate web --end-old" "replace web"; do
    # shellcheck disable=SC2086
    t "app $line without --kmip names that option" refused_text 5 'repeat the command with --kmip' as_client $line --po-pin-file "$(pin po)"
done
mkdir -m 700 own && cp weak.key own/client.key
while IFS='|' read -r code text line; do
    # shellcheck disable=SC2086
    t "app $line is refused" refused_text "$code" "$text" app $line
done <<'END'
1|must hold either a certificate request|add other array.key
1|cannot certify the request|add other weak.csr
2|does not apply to a KMIP application|add other --transit
2|--end-old takes no new certificate|rotate web --end-old --days 9
2|a KMIP application's name has up to|add a+b
2|--address takes the HOST or HOST:PORT|add other --address a/b
2|with --kmip, --program takes|add other --program nginx
2|cannot work unless its keys leave|add other --program mysql --no-fetch-keys
2|settings cannot name|add other --out it's --no-fetch-keys
2|cannot write in|add other --out /proc/other --no-fetch-keys
5|no KMIP application|remove other
5|no KMIP application|replace other
2|holds files that are not a KMIP|add other --out client
2|has a key of your own|add other --out own
2|is not the key of this certificate|add other array.csr --out own
2|application array has this public key|add other array.csr
2|certificate of another application|replace web --out db2
6|has another certificate|add web --out other
6|a replacement must end it|replace array array.csr
END

# -- expiry --
metrics=127.0.0.1:$((BASE + 1774)) api=127.0.0.1:$((BASE + 1784))
counts() { curl -sS -m 10 --noproxy '*' "http://$metrics/metrics" | grep -x "ringkeep_$1_certificates_ending $2"; }
alerts() { # alerts LIST: exactly these alerts about certificates fire
    is "$(curl -sS -m 10 --noproxy '*' "http://$api/api/v1/alerts" |
        json '[a["labels"]["alertname"] for a in d["data"]["alerts"] if a["state"] == "firing" and "Certificate" in a["labels"]["alertname"]]')" "$1"
}
printf '\n[monitoring]\nlisten = %s\n' "$metrics" >>m2/ringkeepd.conf && kill -HUP "$(member_pid m2)" # m1 stays without an endpoint
sed 's/for: .*/for: 0s/' "$here/deploy/monitoring/alerts.yml" >rules.yml
printf '%s\n' 'global: { scrape_interval: 1s, evaluation_interval: 1s }' 'rule_files: [rules.yml]' \
    "scrape_configs: [{ job_name: ringkeep, static_configs: [{ targets: ['$metrics'] }] }]" >prometheus.yml
prometheus --config.file prometheus.yml --storage.tsdb.path prometheus --web.listen-address "$api" >prometheus.log 2>&1 &
scraper=$!
trap 'kill "$scraper" 2>/dev/null; e2e_end' EXIT
t "the metric counts no certificate" wait_ok 60 "the endpoint" counts client 0
t "a certificate with ten days left is registered" app add brief --days 10 --no-fetch-keys
t "status reports it" wait_ok 120 "the report" says 'first that of brief in (9|10) days'
t "the metric counts it as a client's" wait_ok 120 "the metric" counts client 1
t "the metric of stored certificates omits it" counts stored 0
t "Prometheus raises the alert for clients" wait_ok 120 "the alert" alerts "['RingkeepClientCertificateEnds']"
t "the checklist reports it" says "run on a gateway's machine: ringkeep app rotate brief --kmip" --production
t "cert expiry lists it" refused_text 0 kmip-client/brief admin m1 cert expiry
renew() { app rotate brief --days 100 && app rotate brief --end-old; }
t "the certificate is renewed" renew
t "the report ends" wait_ok 120 "the end of the report" quiet
t "the metric returns to zero" wait_ok 120 "the metric" counts client 0
t "the alert ends" wait_ok 120 "the end of the alert" alerts '[]'
kill "$scraper" && trap e2e_end EXIT

# -- the kit --
gateway_stop gateway2 && rm -r gateway2
t "the kit restores the second gateway" refused_text 0 'KMIP applications that were removed' gateway_setup gateway2 2 --kit kit --restore --tokens keep
HOST=127.0.0.2 t "the restored gateway serves the application" finds_master db.py
t "a repeated setup moves KMIP" refused_text 0 "serves KMIP at 127.0.0.3:$KMIP_PORT" gateway_setup gateway2 2 --kit kit --kmip-address 127.0.0.3
t "the other gateway knows the new address" is "$(app list --json | json '" ".join(d["gateways"])')" "127.0.0.1:$KMIP_PORT 127.0.0.3:$KMIP_PORT"
gateway_stop gateway2
t "the second gateway is retired" gateway gateway kmip-retire 127.0.0.3
t "the lines omit it" is "$(app add db --out db2 | grep -c 127.0.0.3)" 0
rm gateway2/gateway.conf.kmip
t "setup says that another gateway serves KMIP" refused_text 0 "'gateway-gateway' also serves KMIP" gateway_setup gateway2 2 --kit kit --no-start
rm -r gateway2
restores_plain() { gateway_setup gateway2 2 --kit kit --restore --tokens keep >restored && cat restored && ! grep KMIP restored; }
t "a restore leaves KMIP off if it was turned off" restores_plain
t "setup warns of another KMIP keyring than the other gateway's" refused_text 0 "serves KMIP from the keyring 'kmip'" \
    kmip_setup gateway2 2 --kit kit --kmip-keyring apart
gateway_stop gateway2 && mv kit/gateways/gateway-gateway first.kept
t "a further gateway is set up without naming the KMIP keyring" gateway_setup gateway3 3 --kit kit --kmip-address "127.0.0.4:$KMIP_PORT" --no-start
t "it takes the keyring of the kit's other gateway" grep -x 'keyring = apart' gateway3/gateway.conf.kmip
mv first.kept kit/gateways/gateway-gateway

# -- the gateway's certificate --
rm gateway3/tls.{key,crt}
t "setup replaces the gateway's key" gateway_setup gateway3 3 --kit kit --no-start
t "the new certificate has the name for KMIP" refused_text 0 'does match' openssl x509 -in gateway3/tls.crt -noout -checkip 127.0.0.4
issue foreign foreign basicConstraints=critical,CA:TRUE && issue server foreign subjectAltName=IP:127.0.0.9
sed -i 's|= tls\.|= ../server.|' gateway3/gateway.conf.kmip
t "check fails if applications would not trust KMIP's certificate" refused_text 2 'server.crt: it does not verify with' gateway gateway3 check
AT=gateway3 t "add warns if that certificate lacks the address" refused_text 0 'not valid for 127.0.0.4, the address that KMIP' app add wary --no-fetch-keys

# -- a [kmip] section with a CA below a company's root --
for ca in root storage staff; do issue $ca root basicConstraints=critical,CA:TRUE; done
issue limited limited 'basicConstraints=critical,CA:TRUE\nnameConstraints=critical,permitted;DNS:example.com'
issue below limited basicConstraints=critical,CA:TRUE && issue outsider below subjectAltName=DNS:example.org
issue legacy storage extendedKeyUsage=clientAuth && issue laptop staff extendedKeyUsage=clientAuth
cat legacy.crt storage.crt root.crt >legacy.chain && cat laptop.crt staff.crt root.crt >laptop.chain
as_file legacy legacy.chain && as_file laptop laptop.chain && as_file outsider
gateway_stop gateway && mv gateway/gateway.conf.kmip applications.conf && cat storage.crt below.crt limited.crt >gateway/clients.crt
printf '%s\n' '[mount2]' 'name = old' 'keyring = kmip' 'pin_file = kmip.pin' 'client = kmip-mount/client/ringkeep.conf' '[kmip]' \
    "listen = 127.0.0.1:$KMIP_PORT" 'mount = old' 'certificate = tls.crt' 'key = tls.key' 'clients = clients.crt' 'isolate_clients = yes' >>gateway/gateway.conf
t "a gateway with a [kmip] section starts" gateway_setup gateway 1
t "a client of the CA is served without the root" wait_ok 30 "the mount" pykmip legacy.py 'create(kmip, "inherited")'
shut_out() { ! pykmip "$1" 'kmip.locate()' && wait_ok 30 "the refusal" grep "refused a TLS.*$2" gateway/gateway.log; }
t "a client of the root's other CA is refused" shut_out laptop.py 'self.signed certificate in'
t "the constraints of a root in the file still apply" shut_out outsider.py 'permitted subtree violation'
t "setup leaves the section alone" refused_text 2 'remove that section' kmip_setup gateway 1
sed -i '/^\[kmip\]/,$d' gateway/gateway.conf
t "without the section, setup uses the mounted keyring" kmip_setup gateway 1 --kmip-keyring kmip
t "the client does not silently lose its keys" refused_text 2 'subject CN=legacy still owns' app add legacy legacy.chain
t "--adopt-keys registers the client" app add legacy legacy.chain --adopt-keys --no-fetch-keys
t "the client has its key" pykmip legacy.py 'assert len(kmip.locate()) == 1'
{ sed '/^\[kmip\]/,$d' gateway/gateway.conf && printf '%s\n' '[kmip]' 'listen = 127.0.0.1:1' 'mount = old'; } >gateway/section.conf
t "a [kmip] section takes an application's objects back" "$BUILD/ringkeep-gateway" --config gateway/section.conf kmip-assign app:legacy --owner legacy.crt
t "a repeated add warns of the subject's objects" refused_text 0 'CN=legacy owns objects' app add legacy legacy.chain
t "a repeated add adopts them" refused_text 0 'keys adopt: CN=legacy' app add legacy legacy.chain --adopt-keys
t "the client has its key again" wait_ok 30 "the new owner" pykmip legacy.py 'assert len(kmip.locate()) == 1'

# -- without a majority --
ready() { curl -sSf -m 60 "http://127.0.0.1:$((BASE + 1798))/ready?protocol=kmip"; }
pids="$(daemon_pid m2) $(daemon_pid m3)"
t "a gateway without a majority fails closed" pykmip db.py "refused_after('kill -STOP $pids', kmip, text='no majority')"
t "that gateway is not ready for KMIP" wait_ok 60 "the status" refused_text 22 503 ready
# shellcheck disable=SC2086
kill -CONT $pids
t "the application is served again with the majority" wait_ok 120 "the majority" finds_master db.py

# -- without descriptors --
few_files() { gateway_stop gateway && (ulimit -n 100 && gateway_start gateway); }
beside_idle() { # beside_idle CURL_ARGUMENT...
    pykmip db.py "import subprocess; idle = [connect() for _ in range(110)]; subprocess.run('curl -fsS -m 8 $*', shell=True, check=True)"
}
t "the gateway restarts with 100 descriptors" few_files
t "idle KMIP connections make room for the transit port" beside_idle --cacert gateway/ca.crt "https://127.0.0.1:$((BASE + 1797))/v1/sys/health"
t "they do for the monitoring port" beside_idle "http://127.0.0.1:$((BASE + 1798))/metrics"
e2e_finish
