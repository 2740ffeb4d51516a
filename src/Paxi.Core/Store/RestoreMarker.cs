namespace Paxi.Actors.Store;

/// <summary>
/// The key that exists while a restore or an import writes a journal of Paxi.Persistence. It is below the journal's
/// prefix, so that a user who is limited to that prefix can read and write it. Its value identifies the file.
/// </summary>
internal static class RestoreMarker
{
    public const string Name = "%restoring";
}
