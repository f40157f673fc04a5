/** Flags that differ between the nodes, or that make a restart unsafe. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { notFollowing } from "../../../raft/core/rules/cases.ts"
import { describeDifference, namesOf } from "../../../raft/core/wording.ts"
import type { RqliteView } from "../RqliteFacts.ts"
import { differingSettings, extensionsSetting, type Harm, isOverruled, pragmaSetting } from "../settings.ts"

const effects: Readonly<Record<Harm, string>> = {
  diverges: "a write can succeed on one node and fail on another",
  admitsStrangers: "some nodes serve clients without authentication",
  cutsLinks: "they cannot connect to each other"
}

/** As leaders, they would refuse statements that the leader accepts. */
const lackingExtensions = ({ leader, running }: RqliteView): ReadonlyArray<string> => {
  const needed = leader?.answers?.last.health?.database?.extensions ?? []
  return namesOf(
    running.filter(({ last }) => needed.some((one) => last.health?.database?.extensions.includes(one) === false))
  )
}

export const settingsDiffer = rule({
  code: "rqlite.settingsDiffer",
  level: "problem",
  detect: (view: RqliteView) =>
    differingSettings(view).map((difference): Detection & { readonly difference: typeof difference } => {
      const { harm, odd, setting } = difference
      const lacking = setting === extensionsSetting ? lackingExtensions(view) : []
      return {
        members: lacking.length === 0 ? odd : lacking,
        // Without a subject, it can explain findings about any group.
        subject: harm === "cutsLinks" ? undefined : setting,
        level: harm === undefined ? "note" : "problem",
        impairs: lacking.length === 0 ? undefined : "copy",
        // A restart that stopped halfway would leave the nodes differing for good.
        isJudgedLast: setting === "-fk" || setting === extensionsSetting ? true : undefined,
        explains: harm === "cutsLinks" ? ["rqlite.linkDown", ...notFollowing] : [],
        difference
      }
    }),
  summary: ({ difference }) =>
    describeDifference(difference) + (difference.harm === undefined ? "" : `, so ${effects[difference.harm]}`),
  remedy: ({ level }) =>
    `${level === "note" ? "unless a rolling change is under way, " : ""}start all nodes with the same flags and files`,
  page: {
    meaning:
      "The nodes differ in a setting that they should share. It is a problem for `-fk`, `PRAGMA foreign_keys` and the extensions, because a write can then succeed on one node and fail on another; and for the use of `-auth` and `-node-cert`. It is a note for `-auto-backup`, `-cdc-config`, `-http-verify-client`, `-raft-election-timeout` and `-raft-reap-node-timeout`, which mostly matter once another node leads.",
    seen: "Coterie compares each node's `/status`, and before 10.8 its command line in `/debug/vars`. It cannot compare the users in the files of `-auth`.",
    remedy: "Start all nodes with the same flags and files. A restart also undoes a client's `PRAGMA foreign_keys`."
  }
})

export const flagOverruled = rule({
  code: "rqlite.flagOverruled",
  level: "note",
  atStop: "tolerated",
  detect: (view: RqliteView) => {
    const overruled = view.running.filter(({ last }) => isOverruled(last) === true)
    const differs = differingSettings(view).some(({ setting }) => setting === pragmaSetting)
    return overruled.length === 0 || differs
      ? []
      : [{ members: namesOf(overruled), isOn: overruled[0]?.last.health?.hasForeignKeys === false }]
  },
  summary: ({ isOn, members }) =>
    `a client's PRAGMA has turned foreign_keys ${isOn ? "on" : "off"} at ${listed(members)}, but a new or restarted node follows -fk, so their rows may come to differ`,
  remedy: ({ isOn }) =>
    isOn
      ? "start all nodes with -fk, or have the client send PRAGMA foreign_keys=OFF"
      : "have the client send PRAGMA foreign_keys=ON, or start all nodes without -fk",
  page: {
    meaning:
      "The nodes agree now, but a snapshot does not hold a `PRAGMA`. So the next new or restarted node may treat foreign keys differently, and a cascading `DELETE` then leaves it with other rows.",
    seen: "In a node's `/status`, `foreign_keys` of the connection that writes contradicts its flag `-fk`.",
    remedy:
      "Choose the behaviour with `-fk` on all nodes, and remove the `PRAGMA` from the client. On a platform, the flag belongs in the group's profile."
  }
})

const leavesForGood = (flags: Readonly<Record<string, string>> = {}): boolean =>
  flags["raft-cluster-remove-shutdown"] === "on" && !("join" in flags || "disco-mode" in flags)

export const cannotRejoin = rule({
  code: "rqlite.cannotRejoin",
  level: "note",
  atStop: "unsafe",
  isWaivable: true,
  // Raft refuses to remove the only member.
  detect: ({ members, running }: RqliteView) =>
    running
      .filter(({ last }) => members.length > 1 && leavesForGood(last.counters?.flags))
      .map(({ name }) => ({ members: [name], name })),
  summary: ({ name }) =>
    `${name} runs with -raft-cluster-remove-shutdown and without -join, so it would leave the cluster at its next stop and not rejoin`,
  remedy: "before you stop it, add -join with the other nodes' Raft addresses to its start command",
  page: {
    meaning:
      "The node removes itself from the cluster when it stops, and has no address at which to join again. `ok-to-stop` and `restart` refuse to stop it.",
    seen: "Its command line in `/debug/vars` has `-raft-cluster-remove-shutdown`, but neither `-join` nor `-disco-mode`. From 10.8 on, rqlite shows no command line, so `check` lists this as unchecked.",
    remedy:
      "Add `-join` to its start command, and restart it with `--ignore rqlite.cannotRejoin`. Dropping the other flag is not enough, because the running process still has it."
  }
})
