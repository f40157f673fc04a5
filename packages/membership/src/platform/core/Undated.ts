/**
 * An event of a protocol's core without the time, and without the other fields that its shell adds when it applies the
 * event.
 */
export type Undated<Event, Added extends string = never> = Event extends unknown
  ? Omit<Event, "nowMillis" | Added>
  : never
