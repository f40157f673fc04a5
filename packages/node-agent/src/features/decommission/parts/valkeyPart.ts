/** One step of taking Valkey servers out. */
import { checkServerRemoval, nextServerStep, type ValkeyMembers } from "@coterie/rebalancer/members/valkey"
import { Effect, Result } from "effect"

import { type Consent, blocked, type Mode, type PartReport } from "../../../runtime/engines/MemberRemover.ts"
import type { ValkeyIntent } from "../Operation.ts"

/** A cancel has nothing to undo here, but a server that was reset must still be forgotten. */
export const stepInValkey = Effect.fnUntraced(function* (
  valkey: ValkeyMembers | undefined,
  { consent, intent, mode }: { readonly intent: ValkeyIntent; readonly consent: Consent; readonly mode: Mode }
): Effect.fn.Return<PartReport> {
  if (valkey === undefined)
    return blocked("the agent that leads has no Valkey backend", "give every voter the backend")
  const read = yield* Effect.result(valkey.read(intent.seeds))
  if (Result.isFailure(read)) return blocked(read.failure.message, "coterie store shows the servers")
  const removal = { ...intent, ...consent }
  const step = nextServerStep(removal, read.success)
  const leaving = read.success.filter(({ id }) => intent.servers.includes(id))
  const report: PartReport = {
    ...checkServerRemoval(removal, read.success),
    isDone: step._tag === "Done",
    presence:
      step._tag === "Done" ? "removed" : leaving.every(({ answers }) => answers) ? "answers" : "silent"
  }
  const isHalfOut = leaving.some(({ answers, knows }) => answers && knows.length === 0)
  if (mode === "undo" && !isHalfOut) return { ...report, blockers: [], isDone: true }
  if (mode === "check" || step._tag === "Blocked" || step._tag === "Done") return report
  if (step._tag === "Wait") return { ...report, waitsFor: step.waitsFor }
  const { summary } = step
  return yield* Effect.match(valkey.send(step.change), {
    onSuccess: (): PartReport => ({ ...report, sent: { summary, outcome: "Accepted" } }),
    onFailure: ({ detail, isRefusal, message }): PartReport => {
      // Any other refusal may come from a server that has not heard the latest yet.
      const outcome = detail.startsWith("NOPERM") ? "Refused" : isRefusal ? "NotYet" : "Unknown"
      return { ...report, sent: { summary, outcome, detail: message } }
    }
  })
})
