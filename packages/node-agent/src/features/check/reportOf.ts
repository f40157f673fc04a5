/** From a judgement to the report of `coterie check`. */
import type { EngineReading } from "@coterie/election"
import { Effect, Struct } from "effect"

import { type CliFailure, usageError } from "../../cli/exit.ts"
import { sentencesOf } from "../../core/sentencesOf.ts"
import type { Judgement } from "../../direct/survey/judgePolls.ts"
import { answerStop, selectionOf } from "../../engines/core/answerStop.ts"
import { leavesVerdictOpen } from "../../engines/core/diagnose.ts"
import { placeOf } from "../../engines/core/survival.ts"
import type { CheckReport } from "./CheckReport.ts"
import type { Checked } from "./gatherCheck.ts"

/** Fails with exit code 2 if `without` names what the engine does not have. */
export const reportOf = Effect.fnUntraced(function* (
  { judgement, recording, section, title }: Omit<Checked, "kind" | "remarks">,
  without: ReadonlyArray<string>,
  acceptsUnchecked: boolean = false,
  ignored: ReadonlyArray<string> = []
): Effect.fn.Return<CheckReport, CliFailure> {
  const { diagnosis, groups, reading, unmeasured } = judgement
  const { findings, losses, muted, verdict } = diagnosis
  const okToStop =
    without.length === 0
      ? undefined
      : answerStop([{ name: title, reading }], {
          ...selectionOf(reading, without),
          acceptsUnchecked,
          ignored
        })
  if (okToStop !== undefined && "mistake" in okToStop) return yield* usageError(`--without: ${okToStop.mistake}`)
  const openReason = verdict === "ok" ? whyOpen(judgement) : undefined
  return {
    // Every report has had this field; an engine with shards fills it.
    shards: [],
    ...section?.fields,
    schema: "check/v1",
    engine: recording.engine,
    url: recording.url,
    status: openReason === undefined ? verdict : "unknown",
    reason: verdict === "ok" ? openReason : findings[0]?.summary,
    ...sentencesOf(findings, muted),
    findings,
    muted,
    unchecked: [...reading.unchecked, ...unknownZones(reading)],
    unmeasured: [...unmeasured, ...(section?.unmeasured ?? [])],
    members: reading.members.map(Struct.omit(["protection", "settings"])),
    losses,
    groups,
    okToStop
  }
})

/** Why only part of the cluster could be read. Muting `member.outOfReach` does not close the verdict. */
const whyOpen = ({ diagnosis: { findings }, reading }: Judgement): string | undefined =>
  findings.find((finding) => leavesVerdictOpen(finding, reading))?.summary ??
  (reading.members.some(({ isOutOfReach }) => isOutOfReach === true)
    ? "some members cannot be reached from here"
    : undefined)

/** Most engines know no zones, and `check` asks no agent. */
const unknownZones = ({ members }: EngineReading): EngineReading["unchecked"] =>
  new Set(members.map((member) => placeOf("host", member))).size > 1 &&
  members.some(({ silence, zone }) => silence === undefined && zone === undefined)
    ? [{ what: "what the loss of a zone would do", needs: "agents with node.zone", isLimit: true }]
    : []
