/**
 * A text for people about something that needs no decision. Whatever loses data, opens access or leaves work
 * undone without being asked to is a `Consequence` instead.
 *
 * @asType string
 */
export type Warning = string & { readonly isClassed: true };
