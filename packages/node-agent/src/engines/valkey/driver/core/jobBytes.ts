/**
 * How many bytes one job may bring its target. The bytes of a job are an estimate, and the keys of one server may
 * differ a thousandfold. So a job fills only a part of the target's free memory, the first job is small, and each job
 * is sized by how much the last one made its target grow.
 */
import { type MemoryRules, roomOf, type Usage } from "./usage.ts"

/** How far the estimates for a source's slots can be trusted. */
export interface Trust {
  /** By which factor the last job brought more than its estimate; at least 1. */
  readonly surprise: number
  /** A job is sized as if it brought this many times its estimate. */
  readonly caution: number
}

export const firstTrust: Trust = { surprise: 1, caution: 8 }

/** Clients write during a job, too. Less than this may be their doing. */
const noiseBytes = 2 ** 18

/** By which factor a job's estimate was off; undefined when the job was too small to tell. */
export const growthRatio = (estimatedBytes: number, grownBytes: number): number | undefined =>
  estimatedBytes === 0 || grownBytes <= 0 || Math.max(estimatedBytes, grownBytes) < noiseBytes
    ? undefined
    : grownBytes / estimatedBytes

/** The trust after a job: caution rises at once, and halves with each job that brings no surprise. */
export const nextTrust = ({ caution }: Trust, ratio = 1): Trust => ({
  surprise: Math.max(1, ratio),
  caution: Math.max(1, ratio, caution / 2)
})

/** A job is sized for this part of the target's free memory. */
const partOfFree = 1 / 4

/** A larger job takes seconds, and an operator who pauses waits for the running job. */
const jobBytesMax = 2 ** 28

/**
 * Most bytes, by the estimate, of the next job and of its first slot. A slot cannot be divided, so it may be larger
 * than a job.
 */
export const allowedBytes = (
  { source, target }: { readonly source: Usage; readonly target: Usage },
  { caution, surprise }: Trust,
  rules: MemoryRules
): { readonly job: number; readonly slot: number } => {
  const room = roomOf(target, rules)
  // No estimate can be wrong enough when all that the source has would fit.
  if (source.dataBytes <= room) return { job: jobBytesMax, slot: Infinity }
  const sized = (partOfFree * (target.limitBytes - target.usedBytes)) / caution
  return { job: Math.min(sized, room / surprise, jobBytesMax), slot: room / surprise }
}
