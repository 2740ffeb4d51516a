using System.Collections.Immutable;
using System.Text;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Checks;

/// <summary>An immutable state of the reference model of the store. It keeps all keys of every revision.</summary>
internal sealed record ModelState
{
    /// <summary>Orders keys by their UTF-8 bytes, which is the order of their code points.</summary>
    public static readonly Comparer<string> KeyOrder = Comparer<string>.Create(static (left, right) =>
        Ascii.IsValid(left) || Ascii.IsValid(right)
            ? string.CompareOrdinal(left, right)
            : KeyEncoding.GetBytes(left).AsSpan().SequenceCompareTo(KeyEncoding.GetBytes(right)));

    public ImmutableSortedDictionary<string, StoreEntry> Keys { get; init; } =
        ImmutableSortedDictionary.Create<string, StoreEntry>(KeyOrder);

    /// <summary>From revision 1 on; empty until revisions are enabled.</summary>
    public ImmutableList<ModelRevision> Past { get; init; } = [];

    /// <summary>The first revision that may be read.</summary>
    public long Oldest { get; init; }

    /// <summary>Whether changes may be read from before <see cref="Oldest"/>.</summary>
    public bool ServesCompacted { get; init; }

    public ImmutableSortedDictionary<long, ModelLease> Leases { get; init; } =
        ImmutableSortedDictionary<long, ModelLease>.Empty;

    public long Revision => Past.Count;

    public bool HasRevisions => Revision > 0;

    public ModelRevision At(long revision) => Past[(int)revision - 1];

    public IEnumerable<string> KeysOf(long lease) =>
        Keys.Values.Where(entry => entry.Lease == lease).Select(static entry => entry.Key);

    public ModelState Begin() => this with { Past = [new ModelRevision(Keys, [])], Oldest = 1 };
}

/// <param name="Keys">All keys after this revision.</param>
/// <param name="Changes">Each change includes the entry that it replaced.</param>
internal sealed record ModelRevision(
    ImmutableSortedDictionary<string, StoreEntry> Keys, IReadOnlyList<KeyChange> Changes);

/// <summary>
/// One lease from its grant to its end. An ID may be granted again. All times are virtual time, without drift.
/// </summary>
internal sealed class ModelLease(long id, TimeSpan timeToLive)
{
    public long Id => id;

    public TimeSpan TimeToLive => timeToLive;

    /// <summary>When the latest acknowledged grant or renewal was sent.</summary>
    public TimeSpan? SentAt { get; set; }

    /// <summary>When its grant or last renewal took effect.</summary>
    public TimeSpan RenewedAt { get; set; }

    /// <summary>When it expired; null while it is active, and if it was revoked.</summary>
    public TimeSpan? ExpiredAt { get; set; }
}
