using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Epochs;

namespace Paxi.Actors.Remoting;

// If two IDs are equally frequent, or its own cluster may still be bootstrapping, a client sends no commands and asks
// again after 5 s. Once it has pinned an ID, it skips a foreign replica after client.retry-interval. Watches and waits
// for locks fail when a majority of the addresses report another cluster and no replica of the right cluster answers.

/// <summary>Asks the process at an address for its cluster ID. It never throws.</summary>
/// <returns>The default value for no answer.</returns>
internal delegate Task<ProbeAnswer> ClusterProbe(Address replica, CancellationToken cancellation);

/// <param name="Cluster">0 for a replica that does not report IDs; null for one that has no ID yet.</param>
/// <param name="Addresses">As <see cref="PeerInfo.Addresses"/>.</param>
internal readonly record struct ProbeAnswer(ulong? Cluster, ulong Addresses);

/// <summary>
/// The cluster ID that a client expects of its replicas: configured, or chosen once at first contact. The first contact
/// may be a reassigned address. It is therefore believed only if it lists the same addresses as the client does.
/// Otherwise the other addresses are asked too, and the most frequent ID is pinned. Thread-safe.
/// </summary>
/// <param name="replicas">The addresses in the client's configuration.</param>
/// <param name="configured">The configured ID; 0 to pin the first one seen; null to accept every cluster.</param>
/// <param name="shared">The choice that this client shares with others; null for none.</param>
internal sealed class ClusterPin(ImmutableArray<Address> replicas, ulong? configured, ClusterChoice? shared = null)
{
    /// <summary>Part of the error of a command while <see cref="IsReplaced"/>.</summary>
    public const string Replaced = "Most of the addresses of this client lead to another cluster";

    /// <summary>How long silent addresses are waited for, if no ID has a majority without them.</summary>
    private static readonly TimeSpan SurveyTimeout = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource<ulong?> _pinned = ((configured == 0 ? shared : null) ?? new()).Pinned;

    /// <summary>For each address that has reported a cluster ID: whether it was that of another cluster.</summary>
    private readonly ConcurrentDictionary<string, bool> _isForeign = new(StringComparer.Ordinal);

    /// <summary>The addresses that the client uses now.</summary>
    public ImmutableArray<Address> Replicas { get; set; } = replicas;

    /// <summary>
    /// The configured addresses while no replica of the client's cluster answers, and otherwise empty. After a restore,
    /// most of the learned addresses may be gone for good.
    /// </summary>
    public ImmutableArray<Address> Fallback { get; set; } = [];

    /// <summary>Completes when the first ID seen is pinned.</summary>
    public Task Chosen => _pinned.Task;

    /// <summary>
    /// Whether a majority of the addresses last reported another cluster, as they do after a restore.
    /// </summary>
    public bool IsReplaced => AreMostForeign(Replicas) || AreMostForeign(Fallback);

    /// <summary>0 while none is pinned.</summary>
    public ulong Id => IsConfigured ? configured!.Value : _pinned.Task.IsCompleted ? _pinned.Task.Result!.Value : 0;

    public bool IsConfigured => configured > 0;

    /// <summary>Whether an ID is still to be chosen.</summary>
    public bool IsOpen => configured == 0 && !_pinned.Task.IsCompleted;

    private ulong Addresses => ClusterIds.HashOf(Replicas);

    public void NoteReported(Address replica, bool isForeign) => _isForeign[PeerInfo.NameOf(replica)] = isForeign;

    /// <summary>Pins an ID if the replicas have one. Completes synchronously when no other replica is asked.</summary>
    /// <param name="contact">The replica that has answered.</param>
    /// <param name="info">What it said.</param>
    /// <param name="probe">Asks another replica.</param>
    /// <returns>The error if the answers do not show which cluster is the right one; otherwise null.</returns>
    public Task<string?> ChooseAsync(Address contact, PeerInfo info, ClusterProbe probe)
    {
        if (info.Cluster != 0 && info.Addresses == Addresses)
        {
            _pinned.TrySetResult(info.Cluster);
            return Task.FromResult<string?>(null);
        }

        return ChooseByMajorityAsync(contact, info, probe);
    }

    private async Task<string?> ChooseByMajorityAsync(Address contact, PeerInfo info, ClusterProbe probe)
    {
        List<ulong> answers = info.Cluster == 0 ? [] : [info.Cluster];
        var isBootstrapping = info.Addresses != Addresses
            && await SurveyAsync(PeerInfo.NameOf(contact), answers, probe).ConfigureAwait(false);
        if (isBootstrapping && IsOpen && answers.Exists(static id => id != 0) && !HasMajority(answers))
        {
            return "possible cluster ID mismatch: the replicas that list the same addresses as this client have no "
                + "cluster ID yet, so this client waits for them. To use the cluster at the other addresses, set "
                + "paxi.client.cluster-id";
        }

        // Replicas that report no ID count as one cluster, so that a single foreign one does not outvote them.
        var most = answers.CountBy(static id => id).Select(static pair => pair.Value).DefaultIfEmpty().Max();
        ulong[] leading = [.. answers.CountBy(static id => id)
            .Where(pair => pair.Value == most && pair.Key != 0).Select(static pair => pair.Key).Order()];
        if (leading is [var only])
        {
            _pinned.TrySetResult(only);
        }

        return !IsOpen || leading.Length == 0 ? null
            : "cluster ID mismatch: the addresses in paxi.address lead to different clusters "
                + $"({string.Join(", ", leading.Select(DeploymentIdentity.Show))}), so this client uses none of them. "
                + "Set paxi.client.cluster-id to the right ID, or remove the wrong addresses";
    }

    private bool AreMostForeign(ImmutableArray<Address> addresses) =>
        2 * addresses.Count(address => _isForeign.GetValueOrDefault(PeerInfo.NameOf(address))) > addresses.Length;

    private bool HasMajority(List<ulong> answers) =>
        answers.CountBy(static id => id).Any(votes => 2 * votes.Value > Replicas.Length);

    /// <returns>Whether a replica lists the same addresses as the client, but has no ID yet.</returns>
    private async Task<bool> SurveyAsync(string contact, List<ulong> answers, ClusterProbe probe)
    {
        using var timeout = new CancellationTokenSource(SurveyTimeout);
        var others = Replicas.Where(replica => PeerInfo.NameOf(replica) != contact);
        var pending = others.Select(replica => probe(replica, timeout.Token)).ToList();
        var isBootstrapping = false;
        while (pending.Count > 0 && IsOpen && !HasMajority(answers))
        {
            var next = await Task.WhenAny([(Task)_pinned.Task, .. pending]).ConfigureAwait(false);
            if (next is not Task<ProbeAnswer> done)
            {
                break;
            }

            pending.Remove(done);
            var answer = await done.ConfigureAwait(false);
            if (answer.Cluster is not { } id)
            {
                isBootstrapping |= answer.Addresses == Addresses;
            }
            else if (answer.Addresses == Addresses)
            {
                _pinned.TrySetResult(id);
            }
            else
            {
                answers.Add(id);
            }
        }

        await timeout.CancelAsync().ConfigureAwait(false);
        return isBootstrapping;
    }
}
