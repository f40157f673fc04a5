/**
 * Which releases of etcd may run together. A member that is two minor versions ahead writes log entries on which the
 * others panic.
 */
import { Effect } from "effect"

import { oldestOf, seriesOf } from "../../../core/releases.ts"
import type { EngineVersions } from "../../../runtime/engines/EngineHosting.ts"
import { type Access, askReplica } from "../../askReplica.ts"

export const etcdVersions = (access: () => Access): EngineVersions => ({
  flag: "--version",
  pattern: /^etcd Version: (\d+\.\d+\.\d+)/m,
  accepts: (version) => ({ from: seriesOf(version, -1), before: seriesOf(version, 1) }),
  ofGroup: (members) =>
    Effect.forEach(members, (member) => clusterVersionAt(access(), member.slice(member.indexOf("=") + 1)), {
      concurrency: "unbounded"
    }).pipe(Effect.map(oldestOf))
})

/**
 * It is that of the oldest member, or the target of `etcdctl downgrade enable`. A new cluster says 3.0.0 until it has
 * decided.
 */
const clusterVersionAt = (access: Access, url: string) =>
  askReplica(access, `${url}/version`).pipe(
    Effect.timeout("2 seconds"),
    Effect.map((response) => /"etcdcluster":"(?!3\.0\.)(\d+\.\d+)/.exec(response?.body ?? "")?.[1]),
    Effect.orElseSucceed(() => undefined)
  )
