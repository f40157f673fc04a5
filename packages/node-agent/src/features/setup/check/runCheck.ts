/** `coterie check`. */
import { Effect, References } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { printReport } from "../../../cli/print/output.ts"
import { plural } from "../../../core/listed.ts"
import type { EngineFlags } from "../commands.ts"
import { makeContact } from "../contact/makeContact.ts"
import { surveyNodes } from "../contact/surveyGroups.ts"
import { checkGroups } from "./checkGroups.ts"
import { CheckReport, type Findings } from "./CheckReport.ts"
import { checkValkey } from "./checkValkey.ts"
import { describeCheck } from "./describeCheck.ts"

/** Prints the report, and ends with exit code 4 if it has problems. */
export const runCheck = Effect.fnUntraced(
  function* (flags: EngineFlags) {
    const contact = yield* makeContact(flags)
    const findings: Findings =
      contact.kind === "valkey"
        ? yield* checkValkey(contact)
        : checkGroups(contact, yield* surveyNodes(contact))
    const { length } = findings.problems
    const report: CheckReport = {
      schema: "check/v1",
      engine: contact.kind,
      url: contact.url,
      status: length === 0 ? "ok" : "degraded",
      ...findings
    }
    yield* printReport(CheckReport, report, (paint) => describeCheck(report, paint))
    if (length > 0)
      return yield* new CliFailure({ code: exitCode.degraded, detail: `found ${plural(length, "problem")}` })
  },
  Effect.scoped,
  // The report says what the drivers would log.
  Effect.provideService(References.MinimumLogLevel, "None")
)
