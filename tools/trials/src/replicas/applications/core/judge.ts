/** What applications are promised while their group moves. */
import type { EngineName } from "../../core/planSeed.ts"

export const applicationsOf = {
  etcd: ["kube-apiserver", "Patroni", "etcd3"],
  rqlite: ["pyrqlite"]
} as const
export type ApplicationName = (typeof applicationsOf)[EngineName][number]

/** In the order in which they run. */
export const stepNames = ["drains", "rollingRestart", "agentsDown", "deadMachine", "recovery", "ownRestart"] as const
export type StepName = (typeof stepNames)[number]

export interface Plan {
  readonly engine: EngineName
  readonly seed: number
  readonly applications: ReadonlyArray<ApplicationName>
  readonly steps: ReadonlyArray<StepName>
}

/** One application during one step. */
export interface Observation {
  readonly step: StepName
  readonly application: ApplicationName
  readonly writes: number
  readonly failedWrites: number
  /** The longest time without an acknowledged write. */
  readonly gapMs: number
  /** It has lost its lease, or its primary. */
  readonly hasLostRole: boolean
}

export interface History {
  readonly observations: ReadonlyArray<Observation>
  /** Why the trial ended early. */
  readonly failure?: string | undefined
}

const planned = new Set<StepName>(["drains", "rollingRestart", "agentsDown"])

const gapMsMax = 5000

/** The broken promises. After the other steps, an application only has to work again. */
export const judge = ({ failure, observations }: History): ReadonlyArray<string> => [
  ...(failure === undefined ? [] : [failure]),
  ...observations
    .filter(({ step }) => planned.has(step))
    .flatMap(({ application, failedWrites, gapMs, hasLostRole, step }) =>
      [
        gapMs > gapMsMax && `could not write for ${Math.round(gapMs)} ms`,
        hasLostRole && "lost its lease or its primary",
        step === "agentsDown" && failedWrites > 0 && `had ${failedWrites} failed writes`
      ].flatMap((broken) => (broken === false ? [] : `${step}: ${application} ${broken}`))
    )
]
