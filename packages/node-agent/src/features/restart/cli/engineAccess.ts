/** A restart without agents. It stores nothing. */
import type { EngineReading } from "@coterie/election"
import { driverIdOf, shellLine } from "@coterie/election/rules"
import { Effect, Option, String as Text, Struct } from "effect"

import { CliFailure, exitCode, refusedError } from "../../../cli/exit.ts"
import { note } from "../../../cli/print/output.ts"
import type { Contact } from "../../../direct/contact/Contact.ts"
import type { EngineFlags } from "../../../direct/contact/flags.ts"
import { openEngine, urlOfMember } from "../../../direct/survey/openEngine.ts"
import { HandOverFailed } from "../../../engines/HandOver.ts"
import type { Feature } from "../../../Feature.ts"
import { formatRequired } from "../core/changedSettings.ts"
import { displaced } from "../core/nextStep.ts"
import { nodesOf } from "../core/nodesOf.ts"
import type { RestartRequest, View } from "../core/RestartRequest.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"

/** Maximum number of handovers that a restart prints when it stops. */
const printedMovesMax = 10

/** Also returns the first view. Refuses while slots move, since nothing here could hold the next move back. */
export const openEngineAccess = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  flags: EngineFlags,
  template: ReadonlyArray<string>
) {
  const engine = yield* openEngine(features, flags)
  const { contact, handOver } = engine
  const moving = yield* engine.obstacle
  if (moving !== undefined) return yield* refusedError(`no node may restart now: ${moving}`)
  if (yield* engine.showsAgents)
    yield* note(
      "warning: agents are connected to this engine, and know nothing of a restart with --engine; leave --engine out, or run coterie pause first"
    )
  const chooser = handOver && (handOver.choosesSuccessor === true ? "engine" : "we")
  const viewOf = (reading: EngineReading, obstacle?: string): View => ({
    reading,
    nodes: nodesOf(reading),
    draining: [],
    obstacle,
    chooserOf: () => chooser
  })
  const access: ClusterAccess<never> = {
    read: (wanted) =>
      (wanted === "fresh"
        ? Effect.map(engine.fresh, (reading) => viewOf(reading))
        : Effect.zipWith(engine.thorough, engine.obstacle, viewOf, { concurrent: true })
      ).pipe(
        // The login has worked, so a refusal comes from a member that is starting or stopping.
        Effect.mapError(({ detail }) => new CliFailure({ code: exitCode.unreachable, detail }))
      ),
    checkHandOver: (move) => handOver?.check?.(move) ?? Effect.succeed([]),
    handOver: (move) =>
      handOver?.run(move) ??
      Effect.fail(new HandOverFailed({ kind: "refused", detail: "the engine cannot hand over" })),
    howToGoOn: howToGoOn(contact, flags, template)
  }
  return { access, view: viewOf(engine.reading) }
})

/** The commands for the remaining nodes, and for the leaders that have not returned. */
export const howToGoOn =
  (contact: Contact, flags: EngineFlags, template: ReadonlyArray<string>) => (request: RestartRequest, view: View) => {
    // The member that was given may be the one that is down.
    const others = view.nodes.flatMap(({ answers, name }) =>
      answers ? (urlOfMember(contact, view.reading, name) ?? []) : []
    )
    // An engine that does not advertise its members needs every given address again.
    const given = new Set([contact.url, ...(contact.urls ?? [])])
    const engineWords = [
      "--engine",
      [...new Set([...given, ...others])].slice(0, Math.max(3, given.size)).join(","),
      ...loginWords(flags)
    ]
    const unchecked = request.acceptsUnchecked ? ["--accept-unchecked"] : []
    const accepted = [
      request.allowsDowntime ? ["--allow-downtime"] : [],
      request.acceptsLoss ? ["--accept-loss"] : [],
      unchecked,
      request.acceptsUnsafeSettings === true ? ["--accept-unsafe-settings"] : [],
      request.ignored.flatMap((code) => ["--ignore", code])
    ].flat()
    const required = (request.requiredSettings ?? []).flatMap((one) => ["--require-setting", formatRequired(one)])
    const commands = [
      ...(request.left.length === 0
        ? []
        : [
            [
              "restart",
              ...engineWords,
              "--by",
              request.by,
              ...accepted,
              ...required,
              ...request.left,
              "--",
              ...template
            ]
          ]),
      ...displaced(request, view)
        .slice(0, printedMovesMax)
        .map(({ group, to }) => ["leader", driverIdOf(group), "--transfer", to].concat(engineWords, unchecked))
    ]
    const login = flags.addresses.some((address) => address.includes("@"))
      ? ", with the credentials that were in the address"
      : ""
    return [`to go on, run${login}:`, ...commands.map((words) => `  ${shellLine(["coterie", ...words])}`)].join("\n")
  }

const loginWords = (flags: EngineFlags): ReadonlyArray<string> =>
  Object.entries(Struct.omit(flags, ["addresses", "noAgent"])).flatMap(([key, value]) =>
    Option.isSome(value) ? [`--${Text.kebabCase(key)}`, value.value] : []
  )
