/** Lists of slots for people: `0-99, 105, 107, ...`. */

const widthMax = 60

/** Cuts a list of slots after some 60 letters. */
export const shortenSlots = (slots: string): string =>
  slots.length <= widthMax ? slots : `${slots.slice(0, slots.lastIndexOf(",", widthMax))}, ...`
