/** A rule of the diagnosis. It holds everything about one code, from its detection to its page in the manual. */
import { requireKnown } from "@coterie/membership/internal/core/unknownAmong"

import type { Finding } from "../../../EngineReading.ts"
import { afterLasting, findingKey } from "./resolve.ts"

/** One case that a rule has detected. Its fields override those of the rule. */
export interface Detection extends Partial<
  Pick<
    Finding,
    | "atStop"
    | "blocksRejoin"
    | "cause"
    | "command"
    | "evidence"
    | "explains"
    | "explainsAll"
    | "impairs"
    | "isJudgedLast"
    | "isWaivable"
    | "level"
    | "subject"
  >
> {
  readonly members: ReadonlyArray<string>
  /** In ms. */
  readonly lasts?: number | undefined
}

/** Holds what `coterie explain` and the reference say about a code, in whole sentences of Markdown. */
export interface RulePage {
  /** What is wrong, and what follows from it. */
  readonly meaning: string
  /** Which responses reveal it, and which permissions that needs. */
  readonly seen: string
  /** What to do. */
  readonly remedy: string
}

/** The static information about a code. */
export interface RuleInfo {
  /** The name of the finding, such as "etcd.noSpace". */
  readonly code: string
  /** The usual level of its findings: `note`, `problem` or `outage`. */
  readonly level: Finding["level"]
  /** A finding is only a note until it has held for this many ms. Default 0. */
  readonly lasts?: number | undefined
  /** What `ok-to-stop` must not rely on: the members' `copy`, a `link` between them, or the reading's whole `view`. */
  readonly impairs?: Finding["impairs"]
  /** Whether its members, though they work now, would not follow a leader after a restart or a failover. */
  readonly blocksRejoin?: boolean | undefined
  /**
   * Whether its members' stop is `unsafe` or `unsafeAsLeader`. `safe` if no stop can worsen it, and `tolerated` if a
   * restart also goes on when it appears.
   */
  readonly atStop?: Finding["atStop"]
  /** Whether `--ignore` lets a stop go ahead in spite of it. Default false. */
  readonly isWaivable?: boolean | undefined
  /** The codes of its consequences at the same members, which the diagnosis leaves out. */
  readonly explains?: ReadonlyArray<string> | undefined
  /** The codes of its consequences at any member. */
  readonly explainsAll?: ReadonlyArray<string> | undefined
  /** The text of `coterie explain`: `meaning`, `seen` and `remedy`. */
  readonly page: RulePage
}

/** The argument of `rule`, which declares one code of the diagnosis. */
export interface RuleDeclaration<Facts, Case extends Detection> extends RuleInfo {
  /**
   * A pure function from the facts to the cases, each with its `members`. Cases with the same members need a `subject`
   * each, or they count as one.
   */
  readonly detect: (facts: Facts) => ReadonlyArray<Case>
  /** One short line for a case. Leave out figures that change while the finding lasts. */
  readonly summary: (found: Case, facts: Facts) => string
  /** What to do; set only if the cause is known. With `command`, it introduces the command. */
  readonly remedy?: string | ((found: Case, facts: Facts) => string | undefined) | undefined
  /** A shell command that fixes the fault, and runs without editing. */
  readonly command?: ((found: Case, facts: Facts) => string | undefined) | undefined
}

/** A rule over facts of this type. */
export interface Rule<Facts> extends RuleInfo {
  /** Its findings, each with the level that it has once it has lasted. */
  readonly find: (facts: Facts) => ReadonlyArray<Finding>
}

const ruleFields =
  "code level lasts impairs blocksRejoin atStop isWaivable explains explainsAll page detect summary remedy command".split(
    " "
  )

/** Declares a rule. Annotate the parameter of `detect`, and the other functions get their types from it. */
export const rule = <Facts, Case extends Detection>(declared: RuleDeclaration<Facts, Case>): Rule<Facts> => {
  requireKnown("rule", ruleFields, declared)
  requireKnown("rule", ["meaning", "seen", "remedy"], declared.page, "page.")
  const { command, detect, remedy, summary, ...info } = declared
  const findingOf = (found: Case, facts: Facts): Finding => {
    const lasts = found.lasts ?? info.lasts ?? 0
    const level = found.level ?? info.level
    return {
      code: info.code,
      level,
      members: found.members,
      summary: summary(found, facts),
      explains: found.explains ?? info.explains ?? [],
      ...withoutUndefined({
        subject: found.subject,
        remedy: typeof remedy === "function" ? remedy(found, facts) : remedy,
        command: found.command ?? command?.(found, facts),
        cause: found.cause,
        evidence: found.evidence,
        isJudgedLast: found.isJudgedLast,
        impairs: "impairs" in found ? found.impairs : info.impairs,
        ...effectsOnStop(found, info),
        explainsAll: found.explainsAll ?? info.explainsAll,
        problemAfterMillis: lasts > 0 && level !== "note" ? lasts : undefined
      })
    }
  }
  return { ...info, find: (facts) => detect(facts).map((found) => findingOf(found, facts)) }
}

const effectsOnStop = (found: OnStop, usual: OnStop): OnStop => ({
  blocksRejoin: found.blocksRejoin ?? usual.blocksRejoin,
  atStop: found.atStop ?? usual.atStop,
  isWaivable: found.isWaivable ?? usual.isWaivable
})

type OnStop = Pick<Finding, "atStop" | "blocksRejoin" | "isWaivable">

/** An earlier check of the same engine. */
export interface EarlierLook<Facts> {
  readonly facts: Facts
  readonly millisAgo: number
}

/**
 * Returns the findings of all rules, including consequences. If the `earlier` check shows a finding too, it counts as
 * having held since then.
 */
export const applyRules = <Facts>(
  rules: ReadonlyArray<Rule<Facts>>,
  facts: Facts,
  earlier?: EarlierLook<Facts>
): ReadonlyArray<Finding> =>
  rules.flatMap(({ find }) => {
    const findings = find(facts)
    const isTimed = earlier !== undefined && findings.some((one) => one.problemAfterMillis !== undefined)
    const held = new Map(isTimed ? find(earlier.facts).map((one) => [findingKey(one), earlier.millisAgo]) : [])
    return findings.map((finding) => afterLasting(finding, held.get(findingKey(finding)) ?? 0))
  })

const withoutUndefined = (fields: Partial<Finding>): Partial<Finding> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined))
