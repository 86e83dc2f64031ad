// SPDX-License-Identifier: Apache-2.0
// What the users of Vault, etcd and Luna call things. A search for a term left of ">" also finds the terms to its right.
// In a line without ">", each term finds the others. One form of a word is enough. No line names a page or a question.
"use strict";
const SYNONYMS = `
# The cluster
node, peer, follower, server, instance, replica, appliance, machine, host > member
vault, etcd, hsm > cluster, member
quorum, consensus > majority
split brain, network partition, netsplit > majority, cut off
learner, non voter, observer > non voting, standby
primary, active node, election > leader
ha, high availability, redundancy > ha group, failover, availability
dr > disaster recovery
datacenter, data center, region, site > affinity group, ha group
reboot, power cycle, power outage, power cut, power failure, boot > restart
seal, unlock, activate > unseal
auto unseal, auto activation, unattended > unseal automatically
bootstrap, initialize, init, deploy, provision, set up, setup > install, setup, set up, create
join, scale, grow, expand, enroll > add
evict, decommission, retire, shrink, drop > remove
swap, rma > replace
update, patch, firmware > upgrade
downgrade, roll back, revert > rollback
downtime > rolling, outage
version > release
ip, hostname, dns name, url > address
hardware > host, machine, sizing
stale, lag, outdated > behind, stale
firewall > port
time, ntp, skew, drift > clock

# Failures and storage
dead, gone, crash, down, unreachable, offline > fail, lost, down
broken, corrupt, corruption > damaged
space, nospace, storage, database, volume, filesystem > disk
exceed, exhausted, run out > full, limit
snapshot, dump, back up > backup
restore, recover, bring back
undelete, undo > restore, bring back, deleted
accidentally, accident, mistake > undo, restore
delete, destroy, erase, remove
wipe, factory reset > zeroize, factory reset
stolen, theft, compromised, hacked, leaked, breach
debug, diagnose, problem > troubleshooting, diagnostic
verbosity, verbose, log level > diagnostic, trace, level

# Keys
partition, slot, token, namespace > keyring
tenant, namespace, multi tenancy > partition, tenant
root key, master key, barrier key, kek, smk > smk, master key
rotate, rekey, roll, rollover > rotate, rollover, replace
unseal key, shamir, key shard, shard > share, recovery key
generate, make, new > create
byok, bring own key > import, key exchange
export, extract
block, suspend, freeze, deactivate > disable
migrate, move, switch > migrate, move, coming
algorithm, cipher, curve > mechanism, algorithm
pqc, quantum safe, kyber, dilithium > post quantum, ml kem, ml dsa
cert, x509, x 509 > certificate
csr > certificate request, cert request
crl > revocation list
pki, certificate authority > ca, pki
ssl, https, mtls > tls
renew, reissue, extend > renew
ttl, lease, lifetime > lifetime, expire, ttl
secrets engine > mount, gateway
transit, encryption service > transit, gateway

# Access
app, service, workload, program > application
ntls, ntl > client, tls
access, permission, grant > assign, role, add
password, pin, passphrase, challenge secret, credential > password, pin
lockout, locked out > locked, failed logins
login, logon, authenticate, auth
user, admin, operator, employee, staff > account, administrator
rbac, acl > role, policy
crypto officer > krco, co, officer
security officer, partition so > krso, hsm so
m of n, mofn, ikey, split knowledge, mfa, 2fa > quorum, key holder, ped
four eyes, dual control, two person, control group > approval
sso, single sign on, oidc > openid connect
hashicorp, openbao > vault
thales, safenet, gemalto > luna
luna, nshield, cloudhsm, softhsm > another hsm
pkcs11, pkcs 11, cryptoki, p11

# Tools
telemetry, grafana, observability, metrics > metrics, prometheus, monitoring
alarm > alert
healthcheck, liveness, readiness, probe, status > health
audit device, audit trail > audit log
siem, splunk > syslog, forward
send, ship > forward
ui, gui, dashboard, web interface, browser > console
cli, etcdctl > command line
config, settings > configuration
ansible, terraform, puppet, declarative, gitops > apply, without prompts
ssh > openssh
plugin, custom code, fm, wasm > functionality module, webassembly
k8s > kubernetes
docker, podman > container
dev mode, dev server, local, laptop > development
getting started, quick start, quickstart, tutorial > first
throughput, latency, benchmark, speed, fast, slow, tps > performance, throughput
maximum, max, many > limit, capacity
hardening, best practice > production checklist
cron, periodic, automatic, nightly, daily > schedule, automatic
`;
