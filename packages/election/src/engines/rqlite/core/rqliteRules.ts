/** The rules for rqlite. Based on the source of 8.43.4, and checked against recorded responses of 10.2.7. */
import type { Rule } from "../../diagnosis/core/rule.ts"
import { addressRules } from "../../raft/core/rules/addresses.ts"
import { certificateRules } from "../../raft/core/rules/certificates.ts"
import { notMember } from "../../raft/core/rules/identity.ts"
import { linkDown } from "../../raft/core/rules/links.ts"
import { peerCertificateExpires, peerCertificateHost } from "../../raft/core/rules/peerCertificates.ts"
import { temporaryData } from "../../raft/core/rules/temporaryData.ts"
import { mixedVersions } from "../../raft/core/rules/versions.ts"
import type { RqliteFacts } from "./RqliteFacts.ts"
import { clusterRules, dialsItself, recovery } from "./rules/cluster.ts"
import { dataRules } from "./rules/data.ts"
import { databaseRules } from "./rules/database.ts"
import { idRules } from "./rules/ids.ts"
import { logRules } from "./rules/log.ts"
import { cannotRejoin, flagOverruled, settingsDiffer } from "./rules/settings.ts"

/** Findings of one level are shown in this order. */
export const rqliteRules: ReadonlyArray<Rule<RqliteFacts>> = [
  ...[peerCertificateExpires, peerCertificateHost].map((make) => make("rqlite", ["rqlite.linkDown"])),
  ...clusterRules,
  ...logRules,
  ...databaseRules,
  ...dataRules,
  settingsDiffer,
  flagOverruled,
  cannotRejoin,
  temporaryData("rqlite", "`check` finds the directory in `/status`.", ({ data, running }: RqliteFacts) =>
    data === undefined ? [] : running.map(({ last, name }) => ({ name, directory: last.health?.directory }))
  ),
  ...certificateRules("rqlite"),
  ...idRules,
  notMember("rqlite", recovery),
  ...addressRules("rqlite", dialsItself),
  linkDown("rqlite", "/nodes"),
  mixedVersions("rqlite", "major")
]
