/**
 * `npm run trial:distances`, as root: two nodes that are 150 ms away join three near ones, which run seven etcd groups.
 * The distant nodes must take replicas, and every group must keep two near voters and fast writes.
 */
import { pollUntil } from "@coterie/tools-engines"

import { firstNodes as near, idOf, type Platform, type Report, runTrial } from "./joins/Platform.ts"

const far = [3, 4]
const groups = Array.from({ length: 7 }, (_, index) => `t${index + 1}`)
const farMillis = 150
/** A write that waits for a distant voter takes a whole round trip. */
const medianMillisMax = farMillis / 2
const isNear = (id: string | undefined): boolean => near.some((node) => idOf(node) === id)

const measure = async (platform: Platform, { group, replicas }: Report["groups"][number]) => {
  const nearOnes = replicas.filter(({ node }) => isNear(node))
  const puts = Array.from({ length: 15 }, () => `${nearOnes[0]?.url}/v3/kv/put`)
  const output = await platform.curl("-d", '{"key":"aw=="}', "-w", "<%{http_code} %{time_total}>", ...puts)
  const times = Array.from(output.matchAll(/<(\d+) ([\d.]+)>/g), ([, code, seconds]) =>
    code === "200" ? 1000 * Number(seconds) : Infinity
  )
  const medianMillis = times.toSorted((one, other) => one - other)[7] ?? Infinity
  const line = `${group} on ${replicas.map(({ node }) => node).join(" ")}: ${nearOnes.length} near voters, median write ${medianMillis.toFixed(1)} ms`
  return { line, isFast: nearOnes.length >= 2 && medianMillis < medianMillisMax }
}

const rttMillis = [...near, ...far].map((from, _, all) =>
  all.map((to) => (far.includes(from) || far.includes(to) ? farMillis : 1))
)

await runTrial(rttMillis, async (platform) => {
  await platform.bootstrap(groups)
  for (const node of far) platform.start(node)
  await platform.restWith(rttMillis.length)
  let results: Array<Awaited<ReturnType<typeof measure>>> = []
  // `locality` needs some seconds to bring back a leadership that a move has handed over.
  const look = async () => {
    const next = []
    for (const group of (await platform.restWith(rttMillis.length)).groups) next.push(await measure(platform, group))
    results = next
    return results.every(({ isFast }) => isFast) ? undefined : "a group is slow"
  }
  const broken = await pollUntil(look, { timeoutMillis: 45_000 }).then(
    () => [],
    (error: unknown) => [String(error)]
  )
  for (const { line } of results) console.log(line)
  return broken
})
