/** Merges streams with the same fault into one finding. */
import type { Detection } from "@coterie/election/rules"

import type { NatsFacts, StreamAsset } from "../facts.ts"
import { namesOf } from "../words.ts"

/** One case for several streams or consumers. */
type Shared<Fault> = Fault & Detection & { readonly names: ReadonlyArray<string> }

/** Merges the names whose faults are equal. A fault is about no member unless it says so. */
export const merged = <Fault extends object>(
  faults: ReadonlyArray<readonly [name: string, fault: (Fault & Partial<Detection>) | false | undefined]>
): ReadonlyArray<Shared<Fault>> => {
  const found = faults.flatMap(([name, fault]) => (fault === undefined || fault === false ? [] : [{ name, fault }]))
  return [...Map.groupBy(found, ({ fault }) => JSON.stringify(fault)).values()].flatMap((same) => {
    const [first] = same
    const names = same.map(({ name }) => name)
    return first === undefined
      ? []
      : Object.assign({}, first.fault, { members: first.fault.members ?? [], subject: namesOf(names), names })
  })
}

/** The faults of the streams that have a leader. */
export const perStream = <Fault extends object>(
  { ledStreams }: NatsFacts,
  faultOf: (asset: StreamAsset) => (Fault & Partial<Detection>) | false | undefined
): ReadonlyArray<Shared<Fault>> => merged<Fault>([...ledStreams].map(([name, asset]) => [name, faultOf(asset)]))
