/** The settings that all nodes should share. */
import { type Difference, differences, standsApart } from "../../diagnosis/core/differences.ts"
import type { RqliteState } from "../RqliteSurvey.ts"
import type { RqliteView } from "./RqliteFacts.ts"

/** What a difference does. */
export type Harm = "diverges" | "admitsStrangers" | "cutsLinks"

type Setting = readonly [name: string, valueOf: (state: RqliteState) => string | undefined, harm?: Harm]

const onOrOff = (isOn: boolean | undefined): string | undefined => {
  if (isOn === undefined) return undefined
  return isOn ? "on" : "off"
}

const flag =
  (name: string, missing = "unset"): Setting[1] =>
  ({ counters }) =>
    counters?.flags && (counters.flags[name] ?? missing)

/** The name of the setting that lists a node's extensions. */
export const extensionsSetting = "-extensions-path"

const pragmaSetting = "PRAGMA foreign_keys"

const settings: ReadonlyArray<Setting> = [
  ["-fk", ({ health }) => onOrOff(health?.hasForeignKeys), "diverges"],
  // Only where a client has overruled -fk, which lasts until a restart.
  [
    pragmaSetting,
    ({ health }) => {
      const pragma = health?.database?.foreignKeys
      if (pragma === undefined || health?.hasForeignKeys === undefined) return undefined
      return (pragma === "1") === health.hasForeignKeys ? "left to -fk" : "changed by a client"
    },
    "diverges"
  ],
  [
    extensionsSetting,
    ({ health }) =>
      health?.database &&
      (health.database.extensions.length === 0 ? "empty" : health.database.extensions.toSorted().join("+")),
    "diverges"
  ],
  ["-auth", flag("auth"), "admitsStrangers"],
  ["-node-cert", ({ health }) => health && (health.hasPeerTls ? "set" : "unset"), "cutsLinks"],
  ["-auto-backup", flag("auto-backup")],
  ["-cdc-config", flag("cdc-config")],
  ["-http-verify-client", flag("http-verify-client", "off")],
  ["-raft-election-timeout", flag("raft-election-timeout")],
  ["-raft-reap-node-timeout", flag("raft-reap-node-timeout")]
]

/**
 * The settings in which the running nodes differ. Those without a `harm` matter only after a failover, and lose no
 * data.
 */
export const differingSettings = ({
  running
}: RqliteView): ReadonlyArray<Difference & { readonly harm: Harm | undefined }> =>
  settings.flatMap(([setting, valueOf, harm]) =>
    differences(running.map(({ last, name }) => ({ name, settings: { [setting]: valueOf(last) } }))).map((difference) =>
      Object.assign({ harm }, difference)
    )
  )

/** Without these, a node would make no backups as the leader, or admit clients that the others refuse. */
const mustNotLack: ReadonlySet<string> = new Set(["-auto-backup", "-http-verify-client"])

const lacks = ({ setting, sides }: Difference, name: string): boolean =>
  mustNotLack.has(setting) &&
  sides.some(({ members, value }) => members.includes(name) && ["off", "unset"].includes(value))

/**
 * The settings that matter, in which a read-only node differs from every voter. No start can bring back a client's
 * `PRAGMA`.
 */
export const learnerDifferences = (view: RqliteView, name: string): ReadonlyArray<string> => {
  const voters = view.members.filter(({ isVoter }) => isVoter).map((voter) => voter.name)
  return differingSettings(view)
    .filter((one) => (one.harm !== undefined && one.setting !== pragmaSetting) || lacks(one, name))
    .filter((one) => standsApart(one, name, voters))
    .map(({ setting }) => setting)
}
