using System.Text.Unicode;
using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Administration;

/// <summary>Prepares the answer to a <see cref="KeysQuery"/> for a backup, over REST or Akka.Remote.</summary>
internal static class KeyListing
{
    public const string Busy = "another backup is listing its keys; try again";

    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>Limits the process to one page of keys in memory at a time.</summary>
    public static readonly SemaphoreSlim Turn = new(1);

    /// <summary>
    /// The epoch number and cluster ID. The <c>paxi</c> command of 1f541300 refuses a page of keys without them.
    /// </summary>
    public static string EpochOf(Epoch epoch) => $"{epoch.Number} {epoch.Identity}".TrimEnd();

    /// <summary>
    /// Identifies the quorums. A backup may combine key lists that agree on this. A sweep (the erasure of deleted keys)
    /// does not change it, because it keeps the quorums and erases only keys without a value.
    /// </summary>
    public static string QuorumsOf(Epoch epoch) => $"{epoch.QuorumsNumber} {epoch.Identity}".TrimEnd();

    /// <summary>Explains why these replicas together may not know every key; null if they do.</summary>
    public static string? WhyNotEnough(KeysQuery query, IReadOnlyCollection<ReplicaId> answered, string algorithm) =>
        query.AreEnough(answered) ? null
        : $"{algorithm} needs more replicas; missing are {string.Join(", ", query.Epoch!.Members.Except(answered))}";

    /// <summary>The valid keys of a page in the order of their bytes, each once.</summary>
    public static IEnumerable<ObjectKey> Sorted(KeysQuery page, bool hasBinaryKeys)
    {
        page.Keys.RemoveAll(key => !page.IsOfPage(key) || key.Length is 0 or > KeyValueStore.MaxLargeKeyBytes
            || !(hasBinaryKeys || Utf8.IsValid(key.Span)));
        page.Keys.Sort();
        return page.Keys.Where((key, index) => index == 0 || key != page.Keys[index - 1]);
    }
}
