/** What `status` says about the entities of users' processes. */
import type { Finding } from "@coterie/election"
import { listed, rule, shellLine } from "@coterie/election/rules"
import type { EntityList, EntityStanding } from "@coterie/rebalancer"
import { showKey } from "@coterie/rebalancer/internal/core/showKey"

type Kinds = ReadonlyArray<Pick<EntityList["kinds"][number], "name" | "troubled">>

/** A finding names so many keys. */
const keysMax = 3

const keysWhere = (isWanted: (problem: NonNullable<EntityStanding["problem"]>) => boolean) => (kinds: Kinds) =>
  kinds.flatMap(({ name, troubled }) => {
    const [first, ...others] = troubled.filter(({ problem }) => problem !== undefined && isWanted(problem))
    return first === undefined ? [] : [{ members: [], subject: name, first, others }]
  })

type Found = ReturnType<ReturnType<typeof keysWhere>>[number]

const quoted = ({ key }: EntityStanding): string => `"${showKey(key)}"`

const summary =
  (state: string) =>
  ({ first, others, subject }: Found): string => {
    const named = [...others.slice(0, keysMax - 1).map(quoted), ...(others.length >= keysMax ? ["others"] : [])]
    const also = others.length === 0 ? "" : `; also ${listed(named)}`
    return `key ${quoted(first)} of ${subject} is ${state} on ${first.owner}: ${first.problem?.detail}${also}`
  }

/** A key that was shortened or escaped would name another entity. */
const commandFor = ({ first: { key }, subject }: Found, ...flags: ReadonlyArray<string>): string =>
  showKey(key) === key
    ? shellLine(["coterie", "entity", "--of", subject, ...flags, ...(key.startsWith("-") ? ["--"] : []), key])
    : `coterie entity --of ${[subject, ...flags].join(" ")} KEY, with the key from coterie entities --json,`

const stuckEntities = rule({
  code: "entities.stuck",
  level: "problem",
  detect: keysWhere(({ kind }) => kind === "stuck"),
  summary: summary("stuck"),
  remedy: (found) =>
    found.first.problem?.activity === "close"
      ? `a handler or a finalizer cannot be interrupted; restart the process ${found.first.owner}, and put a timeout on what it waits for`
      : `${commandFor(found, "--close")} interrupts it; put a timeout on what it waits for`,
  page: {
    meaning: "The calls and the alarm of these keys wait, or time out. Other keys are not affected.",
    seen: "The owner reports a build, a handler, an alarm or a closing that has taken over 30 s, or a handler or an alarm that it had to interrupt. That lasts until the method succeeds, or for 5 min.",
    remedy:
      "`coterie entities` lists the keys. `coterie entity KEY --close` interrupts a key's work and has its entity rebuilt. Put a timeout on what the entity waits for."
  }
})

const failingEntities = rule({
  code: "entities.failing",
  level: "problem",
  // A caller hears of a handler's failure, and may have caused it.
  detect: keysWhere(({ activity, kind }) => kind === "failing" && activity !== "call"),
  summary: summary("failing"),
  remedy: (found) => `fix that error; ${commandFor(found)} shows the key`,
  page: {
    meaning: "These keys make no progress, because their entities cannot be built or their alarms fail.",
    seen: "The owner reports that a key's build or alarm has failed three times in a row. That lasts until it succeeds, or until nothing has tried it for 5 min.",
    remedy:
      "Fix the error that the finding quotes. `coterie entities` lists the keys. An alarm is retried within a minute, or at once after `coterie entity KEY --close`."
  }
})

export const entityRules = [stuckEntities, failingEntities]

/** Whether an owner that has not responded may still have this problem. A `space` of "" stands for all kinds. */
export const isAmongUnread =
  (unread: EntityList["unread"]) =>
  ({ code, subject }: Finding): boolean =>
    entityRules.some((one) => one.code === code) && unread.some(({ space }) => space === "" || space === subject)
