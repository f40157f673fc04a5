/** The rules for etcd. Based on the source of 3.7, and tested on 3.4.23 and 3.7.4. */
import type { Rule } from "../../diagnosis/core/rule.ts"
import { addressRules } from "../../raft/core/rules/addresses.ts"
import { certificateRules } from "../../raft/core/rules/certificates.ts"
import { notMember } from "../../raft/core/rules/identity.ts"
import { linkDown } from "../../raft/core/rules/links.ts"
import { peerCertificateRules } from "../../raft/core/rules/peerCertificates.ts"
import { mixedVersions } from "../../raft/core/rules/versions.ts"
import { recovery } from "./advice.ts"
import type { EtcdFacts } from "./EtcdFacts.ts"
import { diverged } from "./rules/data.ts"
import { durabilityRules } from "./rules/durability.ts"
import { flagRules } from "./rules/flags.ts"
import { memberRules } from "./rules/membership.ts"
import { peerPortRules } from "./rules/peerPorts.ts"
import { quorumRules } from "./rules/quorum.ts"
import { resourceRules } from "./rules/resources.ts"
import { spaceRules } from "./rules/space.ts"

/** Findings of one level are shown in this order. */
export const etcdRules: ReadonlyArray<Rule<EtcdFacts>> = [
  ...peerCertificateRules("etcd", ["etcd.linkDown"]),
  ...peerPortRules,
  ...spaceRules,
  ...quorumRules,
  diverged,
  ...memberRules,
  ...resourceRules,
  ...flagRules,
  ...durabilityRules,
  ...certificateRules("etcd"),
  notMember("etcd", recovery),
  ...addressRules("etcd"),
  linkDown(
    "etcd",
    "/metrics",
    "A connection that drops its packets may stay listed there. So if a follower's probes of another have failed, Coterie counts their heartbeats for 2 s. Failed probes show within 40 s."
  ),
  mixedVersions("etcd", "minor")
]
