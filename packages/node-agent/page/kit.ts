/** What this page takes from the rebalancer's page. The two are bundled from source, so no package exports any of it. */
export {
  ask,
  Failure,
  failureOf,
  lastHeaders,
  ownHeaders,
  type Question,
  token
} from "../../rebalancer/page/data/ask.ts"
export { serverTime, tick } from "../../rebalancer/page/data/clock.ts"
export { isStale, outdate, readAgain, type Reading, useReading } from "../../rebalancer/page/data/reading.ts"
export { Card, Empty } from "../../rebalancer/page/parts/Card.tsx"
export {
  byName,
  counted,
  duration,
  fromTo,
  largest,
  millis,
  moment,
  sentence,
  sum,
  whole
} from "../../rebalancer/page/parts/format.ts"
export { Frame, Guarded, stored } from "../../rebalancer/page/parts/Frame.tsx"
export { Badge, Bar, Icon, Name, Note, State, type Tone } from "../../rebalancer/page/parts/marks.tsx"
export { type Column, Table } from "../../rebalancer/page/parts/Table.tsx"
export { Verdict } from "../../rebalancer/page/parts/Verdict.tsx"
export { describeArrival, movesOf, Space, problemsOf } from "../../rebalancer/page/shards/Space.tsx"
