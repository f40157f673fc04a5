import { driverIdOf, whyPassedOver } from "@coterie/election/rules"

import { isCalled } from "../../../../engines/core/answerStop.ts"
import type { NamedReading } from "../../../../engines/core/chooseReadings.ts"

/**
 * Why the target may not lead the group with this id. The caller has just seen that it responds and keeps up, and the
 * readings are older.
 */
export const lastingFault = (engines: ReadonlyArray<NamedReading>, id: string, target: string): string | undefined =>
  engines.flatMap(({ name, reading }) => {
    const group = reading.groups.find((one) => [driverIdOf(one), `${name}/${driverIdOf(one)}`].includes(id))
    const member = reading.members.find((one) => isCalled(one, target))?.name ?? target
    return (group && whyPassedOver(reading, group, member)) ?? []
  })[0]
