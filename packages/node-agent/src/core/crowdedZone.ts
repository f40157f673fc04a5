/** Finds the zone that a set of voters cannot do without. */

type Zones = ReadonlyArray<string | undefined>

/**
 * The zone whose loss leaves no majority, given each voter's zone. With fewer than three zones in all, no choice of
 * voters avoids one.
 */
export const crowdedZone = (ofVoters: Zones, ofMachines: Zones): string | undefined =>
  new Set(ofMachines.filter((zone) => zone !== undefined)).size < 3
    ? undefined
    : ofVoters.find(
        (zone) => zone !== undefined && 2 * ofVoters.filter((one) => one === zone).length >= ofVoters.length
      )
