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
  ({ counters, health }) =>
    counters?.flags === undefined ? health?.flags?.[name] : (counters.flags[name] ?? missing)

/** A command line may spell a duration in many ways, so the status comes first. */
const duration =
  (name: string): Setting[1] =>
  (state) => {
    const shown = state.health?.flags?.[name] ?? "unset"
    return shown === "unset" ? flag(name)(state) : shown
  }

/** The value of `-raft-reap-node-timeout`, or "unset". Undefined if the node does not say. */
export const reapTimeoutOf = duration("raft-reap-node-timeout")

/** The name of the setting that lists a node's extensions. */
export const extensionsSetting = "-extensions-path"

/** The name of the setting that says whether a client has overruled `-fk`. */
export const pragmaSetting = "PRAGMA foreign_keys"

/** Whether a client's `PRAGMA` overrules `-fk`, which lasts until a restart. Undefined if the node does not say. */
export const isOverruled = ({ health }: RqliteState): boolean | undefined => {
  const pragma = health?.database?.foreignKeys
  if (pragma === undefined || health?.hasForeignKeys === undefined) return undefined
  return (pragma === "1") !== health.hasForeignKeys
}

/** While an operator adds `-fk` to match a client's `PRAGMA`, the nodes get the same value from different sources. */
const enforceAlike = ({ running }: RqliteView): boolean =>
  new Set(running.flatMap(({ last }) => last.health?.database?.foreignKeys ?? [])).size <= 1

const settings: ReadonlyArray<Setting> = [
  ["-fk", ({ health }) => onOrOff(health?.hasForeignKeys), "diverges"],
  [
    pragmaSetting,
    (state) => {
      if (isOverruled(state) === undefined) return undefined
      return isOverruled(state) === true ? "changed by a client" : "left to -fk"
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
  ["-raft-election-timeout", duration("raft-election-timeout")],
  ["-raft-reap-node-timeout", reapTimeoutOf]
]

/**
 * The settings in which the running nodes differ. Those without a `harm` matter only after a failover, and lose no
 * data.
 */
export const differingSettings = (view: RqliteView): ReadonlyArray<Difference & { readonly harm: Harm | undefined }> =>
  settings
    .filter(([setting]) => setting !== pragmaSetting || !enforceAlike(view))
    .flatMap(([setting, valueOf, harm]) =>
      differences(view.running.map(({ last, name }) => ({ name, settings: { [setting]: valueOf(last) } }))).map(
        (difference) => Object.assign({ harm }, difference)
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
