using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Hosting;

/// <summary>
/// Decides which shared settings a server takes from a peer or from its saved copy. It takes all that are not known to
/// be deleted, because the node whose file has them may be down or may have left the cluster.
/// </summary>
/// <param name="saved">What this node has saved in its previous run; null at its first start.</param>
internal sealed class SettingsInheritance(MachineSettings own, ClusterInfo? saved, NodeConsole output)
{
    /// <summary>Whether the node's file is complete, so that it takes a new setting only if it must be equal.</summary>
    public bool TakesOnlyAgreed { get; init; }

    /// <summary>Returns the offer with only the inherited settings, and with this node's sources.</summary>
    /// <param name="offer">A peer's answer or the saved copy, which must include an epoch.</param>
    /// <exception cref="ConfigurationException">An offered setting has an invalid value.</exception>
    public ClusterInfo Apply(ClusterInfo offer)
    {
        var offered = offer.ForClient($"replica {offer.From}");
        if (KnownProtocols.Named(offered.Algorithm) is not { } protocol)
        {
            // The start reports the unknown protocol.
            return offer;
        }

        var untraced = offer.Sources?.Untraced ?? [.. offer.Settings.Keys];
        var sources = ((saved?.Sources ?? SettingSources.None) with { Untraced = untraced })
            .WithOwn(SharedSettings.KeysIn(own.Section, protocol.Settings.Name));
        var agreed = AgreedSettings.Of(protocol, offered.Section);
        var reasons = offer.Settings.Keys.Except(sources.Own)
            .Select(key => (Key: key, Reason: WhyDeleted(key, offer, sources, agreed)))
            .Where(static one => one.Reason is not null).ToList();

        var result = Without(offer, [.. reasons.Select(static one => one.Key)]);
        foreach (var (key, reason) in reasons.Where(one => !result.Settings.ContainsKey(one.Key)))
        {
            output.Line($"paxi.{key} = {offer.Settings[key]} is not inherited, because {reason}. "
                + "To use it, set it in this node's file.");
        }

        // A key that had to be inherited after its deletion must also survive a restart without peers.
        return result with
        {
            Sources = sources with
            {
                Deleted = [.. sources.Deleted.Except(result.Settings.Keys)],
                Untraced = [.. sources.Untraced.Where(result.Settings.ContainsKey)],
            },
        };
    }

    /// <summary>Null if the setting is inherited.</summary>
    private string? WhyDeleted(string key, ClusterInfo offer, SettingSources sources, AgreedSettings agreed)
    {
        // The journal opens only with these.
        if (key == "algorithm" || agreed.Durable.Any(setting => setting.Key == key))
        {
            return null;
        }

        // Voters ignore a node that differs in such a setting, so it goes only if no known file still has it. The
        // absence of a file is no deletion, because --config may have been forgotten.
        var isDeletedHere = sources.Deleted.Contains(key);
        var isDeletedThere = offer.Sources?.Deleted.Contains(key) == true;
        var isSavedCopy = offer.From == saved?.From;
        var isDeletedEverywhere = isDeletedHere && !own.Section.IsEmpty && (isSavedCopy || isDeletedThere);
        if (agreed.All.Any(setting => setting.Key == key) && !isDeletedEverywhere)
        {
            return null;
        }

        if (isDeletedHere)
        {
            return "it was deleted from this node's file";
        }

        if (isDeletedThere)
        {
            return $"it was deleted from the file of {offer.From}";
        }

        // An upgrade must keep what a node has inherited so far, unless that opens the node or makes its reads stale.
        var opensNode = (key, offer.Settings[key]) is ("admin", "on" or "true") or ("epochs.changes", "on");
        var allowsStaleReads = (key, offer.Settings[key]) is ("read", "any");
        var isInUse = saved?.Settings.ContainsKey(key) == true;
        if (TakesOnlyAgreed && (!isInUse || opensNode || allowsStaleReads))
        {
            return "this node's file describes the whole cluster";
        }

        // An earlier release cannot say whether the setting was deleted, or is only in the file of a third node. An
        // upgrade must keep the latter, but doubt must not leave the node open to every caller.
        if (!sources.Untraced.Contains(key) || !opensNode)
        {
            return null;
        }

        if (!isSavedCopy && offer.Sources is { DescribesCluster: true })
        {
            return $"the file of {offer.From} does not have it";
        }

        return saved is not null && sources.DescribesCluster ? "this node's file does not have it" : null;
    }

    /// <summary>Keeps a setting that another one needs, as a long lease needs a long election timeout.</summary>
    private ClusterInfo Without(ClusterInfo offer, string[] keys)
    {
        var withoutAll = offer with { Settings = offer.Settings.RemoveRange(keys) };
        if (keys.Length == 0 || IsValid(withoutAll) || !IsValid(offer))
        {
            return withoutAll;
        }

        foreach (var key in keys)
        {
            var next = offer with { Settings = offer.Settings.Remove(key) };
            offer = IsValid(next) ? next : offer;
        }

        return offer;
    }

    private bool IsValid(ClusterInfo info)
    {
        try
        {
            var settings = SharedSettings.Create($"replica {info.From}", info.Replicas, info.Settings, own);
            _ = Deployment.Of(settings, info.Epoch!.Voters);
            return true;
        }
        catch (ConfigurationException)
        {
            return false;
        }
    }
}
