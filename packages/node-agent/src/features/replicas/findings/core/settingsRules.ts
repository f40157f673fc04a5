/** These rules report new replicas that lack some of their group's flags. They name the flags, but never their values. */
import { fewOf, rule, type Rule } from "@coterie/election/rules"

import { isWithdrawn } from "../../model/core/lifecycle/ReplicaState.ts"
import type { ReplicaSettings } from "../../model/records.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { groupsThat } from "./groupsThat.ts"

type FlagsOf = (settings: ReplicaSettings) => ReadonlyArray<string>

const exampleIn = ({ replicas }: CoordinatedGroup, namesOf: FlagsOf) =>
  replicas
    .flatMap(({ localState, name, settings }) =>
      isWithdrawn(localState) || settings === undefined ? [] : [{ name, names: namesOf(settings) }]
    )
    .find(({ names }) => names.length > 0)

/** One case for all groups with a replica that lacks something, with the first such replica. */
const lacking = (namesOf: FlagsOf) => (round: Round) =>
  groupsThat((group) => exampleIn(group, namesOf) !== undefined)(round).map(({ first, members, named }) => {
    const { name = "", names = [] } = exampleIn(first, namesOf) ?? {}
    return { members, named, example: `${first.group}: ${name} runs without ${fewOf(names)}` }
  })

const isVital = ({ refused }: ReplicaSettings) => refused.some((flag) => flag.isVital)

const flagsRefused = rule({
  code: "replicas.flagsRefused",
  level: "problem",
  detect: (round: Round) => {
    const vital = lacking(({ refused }) => refused.flatMap((one) => (one.isVital ? [one.name] : [])))(round)
    const others = lacking((settings) => (isVital(settings) ? [] : settings.refused.map(({ name }) => name)))(round)
    return [...vital, ...others.map((one) => Object.assign({ level: "note" as const, subject: "other flags" }, one))]
  },
  summary: ({ example, named }) => `a new replica of ${named} did not start with its group's flags (${example})`,
  remedy: "find the refused flag in the replica's log, fix it, and restart the replica with its group's flags",
  page: {
    meaning:
      "A new replica runs with only a short list of its group's flags. That is a problem if it lacks rqlite's `-auto-backup` or `-cdc-config`, which stop once it leads. Otherwise it is a note.",
    seen: "With the copied flags, the replica exited three times in a row, each time within 10 s.",
    remedy:
      "Read the replica's log: a file may be missing on its node, or its version may not know a flag. The finding ends when the replica runs with the flags, or is replaced."
  }
})

const listenerLeftOut = rule({
  code: "replicas.listenerLeftOut",
  level: "note",
  detect: lacking(({ listeners }) => listeners),
  summary: ({ example, named }) => `a new replica of ${named} listens only at its two reserved addresses (${example})`,
  remedy: "let the host's start() add the listener, at a port that it has reserved",
  page: {
    meaning:
      "The other voters have a further listener, such as etcd's `--listen-metrics-urls`. A new replica does not get it, because another replica on its node may hold that port.",
    seen: "The voters' command lines have the listener.",
    remedy: "If you need the listener, reserve a port for it in `prepare`, and add its flag in `start`."
  }
})

const flagsUnread = rule({
  code: "replicas.flagsUnread",
  level: "note",
  detect: lacking(({ isUnread }) => (isUnread === true ? ["copied flags"] : [])),
  summary: ({ example, named }) => `no voter of ${named} showed its command line to a new replica (${example})`,
  remedy:
    "let the host add the flags, and set its suppliesSettings; before rqlite 10.8, or on etcd, let the agents read /debug/vars instead",
  page: {
    meaning: "A new replica may lack its group's flags, unless its host added them.",
    seen: "No voter showed its command line in `/debug/vars` when the replica was started. rqlite never does from 10.8 on.",
    remedy:
      "Let the host add the flags, and set its `suppliesSettings`. If a proxy hides that route, you can open it to the agents instead."
  }
})

export const settingsRules: ReadonlyArray<Rule<Round>> = [flagsRefused, listenerLeftOut, flagsUnread]
