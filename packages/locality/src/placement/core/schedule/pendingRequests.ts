/**
 * The requests that evaluations wait for. Each is sent at most once at a time and once per pass, however many
 * evaluations need its response.
 */
import type { Link } from "../../../latency/core/wantedLinks.ts"
import { placeOf, type Reading } from "../engineReading.ts"
import { mapWith } from "../persistent.ts"
import type { Evaluation, Pass, PlacementEffect, PlacementState } from "../placementState.ts"

/** A question and what asks it. */
export interface Question {
  readonly key: string
  readonly effect: PlacementEffect
}

/** The question how far a link's other end is. */
export const linkKey = ({ from, to }: Link): string => JSON.stringify(["link", from, to])

/** The question which replicas of a group answer. */
export const reachabilityKey = (group: string): string => JSON.stringify(["reachability", group])

/** The question what the engine measured between these replicas; groups on the same nodes share it. */
export const engineRttsKey = ({ status: { nonVoters, voters } }: Reading): string =>
  JSON.stringify(["rtts", ...[...voters, ...nonVoters].map(placeOf).toSorted()])

/** Makes an evaluation wait for these responses, and sends the requests that are neither pending nor answered. */
export const ask = (
  state: PlacementState,
  pass: Pass,
  {
    group,
    evaluation,
    questions
  }: { readonly group: string; readonly evaluation: Evaluation; readonly questions: ReadonlyArray<Question> }
): readonly [PlacementState, ReadonlyArray<PlacementEffect>] => {
  const fresh = questions.filter(({ key }) => !state.open.has(key) && !pass.asked.has(key))
  const open = new Set([...state.open, ...fresh.map(({ key }) => key)])
  const awaiting = new Set(questions.flatMap(({ key }) => (open.has(key) ? [key] : [])))
  return [
    {
      ...state,
      open,
      pass: {
        ...pass,
        asked: [...awaiting].reduce((asked, key) => mapWith(asked, key, true), pass.asked),
        evaluations: new Map(pass.evaluations).set(group, { ...evaluation, awaiting })
      }
    },
    fresh.map(({ effect }) => effect)
  ]
}

/** The question is answered. */
export const close = (state: PlacementState, key: string): PlacementState => {
  const open = without(state.open, key)
  const { pass } = state
  if (pass === undefined) return { ...state, open }
  const evaluations = new Map(pass.evaluations)
  for (const [group, evaluation] of pass.evaluations)
    if (evaluation.awaiting.has(key))
      evaluations.set(group, { ...evaluation, awaiting: without(evaluation.awaiting, key) })
  return { ...state, open, pass: { ...pass, evaluations } }
}

const without = (keys: ReadonlySet<string>, key: string): ReadonlySet<string> =>
  keys.has(key) ? new Set([...keys].filter((other) => other !== key)) : keys
