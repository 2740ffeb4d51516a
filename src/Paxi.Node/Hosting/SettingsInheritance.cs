using System.Collections.Immutable;
using System.Text.Json;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Hosting;

/// <summary>
/// Decides which settings a server uses although its file lacks them. From a peer or from its saved description, it
/// inherits those that must be equal on all replicas, the election timeout that a long lease needs, and the revision
/// floor.
/// </summary>
/// <param name="saved">What this node has saved in its previous run; null at its first start.</param>
internal sealed class SettingsInheritance(MachineSettings own, ClusterInfo? saved, NodeConsole output)
{
    private const string ElectionTimeout = "election-timeout";
    private const string Floor = StoreBodies.RevisionFloorSetting;

    /// <summary>Returns the offer without the settings that this node does not inherit.</summary>
    /// <param name="offer">A peer's answer or the saved description, which must include an epoch.</param>
    /// <exception cref="ConfigurationException">An offered setting has an invalid value.</exception>
    public ClusterInfo Apply(ClusterInfo offer)
    {
        var offered = offer.ForClient($"replica {offer.From}");
        if (KnownProtocols.Named(offered.Algorithm) is not { } protocol)
        {
            // The start reports the unknown protocol.
            return offer;
        }

        var agreed = AgreedSettings.Of(protocol, offered.Section);
        var agreedKeys = protocol.Settings.Agreed.Select(protocol.Settings.PathOf)
            .Concat(agreed.All.Select(static setting => setting.Key)).ToHashSet();
        string[] ownKeys = [.. SharedSettings.KeysIn(own.Section, protocol.Settings.Name)];

        if (offered.Section.GetTimeSpan("lease.duration") > Reference.Section(own.Section).GetTimeSpan(ElectionTimeout))
        {
            agreedKeys.Add(ElectionTimeout);
        }

        // The start compares the file with these, so they stay in the offer even if the file sets them.
        var required = offer.Settings.Where(setting => agreedKeys.Contains(setting.Key))
            .Where(setting => ownKeys.Contains(setting.Key) || !IsReset(setting.Key, offer, agreed));
        var settings = KeepSaved([.. agreedKeys, .. ownKeys, Floor]).AddRange(required);
        if (!ownKeys.Contains(Floor) && HighestFloor(offer) is { } floor)
        {
            settings = settings.SetItem(Floor, floor);
        }

        foreach (var (key, value) in offer.Settings.RemoveRange([.. ownKeys, Floor]).Except(settings))
        {
            output.Line($"{LineOf(key, value)} is not inherited. To use it, add that line to this node's file.");
        }

        return offer with { Settings = settings, InheritedKeys = [.. settings.Keys.Except(ownKeys)] };
    }

    private static string LineOf(string key, string value)
    {
        var needsQuotes = value.Length == 0 || !value.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-');
        return needsQuotes ? $"paxi.{key} = \"{JsonEncodedText.Encode(value)}\"" : $"paxi.{key} = {value}";
    }

    /// <summary>Whether the setting admits more callers, or makes reads stale.</summary>
    private static bool IsUnsafe(string key, string value) =>
        (key, value) is ("admin", "on" or "true") or ("epochs.changes", "on") or ("read", "any");

    /// <summary>With a lower floor, this node could issue a revision from before a restore again.</summary>
    private string? HighestFloor(ClusterInfo offer) =>
        new[] { offer.Settings.GetValueOrDefault(Floor), saved?.Settings.GetValueOrDefault(Floor) }
            .MaxBy(static floor => long.TryParse(floor, out var number) ? number : -1);

    /// <summary>
    /// A saved description may have other settings that were in no file of this node. An upgrade must not change how
    /// the node works, so they stay in use until the file sets them.
    /// </summary>
    private ImmutableSortedDictionary<string, string> KeepSaved(string[] exceptKeys)
    {
        var kept = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        foreach (var key in saved?.InheritedKeys.Except(exceptKeys) ?? [])
        {
            var value = saved!.Settings[key];
            if (IsUnsafe(key, value))
            {
                output.Warning($"{LineOf(key, value)} is in deployment.json, but not in this node's file, so it is "
                    + "not used. To use it, add that line to the file.");
                continue;
            }

            output.Warning($"{LineOf(key, value)} is in use, but only deployment.json has it. Add that line to this "
                + "node's file, because a replacement of this node would not inherit it.");
            kept = kept.Add(key, value);
        }

        return kept;
    }

    /// <summary>Whether a setting that must be equal returns to its default, because the file has lost it.</summary>
    private bool IsReset(string key, ClusterInfo offer, AgreedSettings agreed)
    {
        // The journal opens only with these.
        if (key == "algorithm" || agreed.Durable.Any(setting => setting.Key == key))
        {
            return false;
        }

        // A running peer has the setting, and would ignore a node without it.
        if (offer.From != saved?.From)
        {
            return false;
        }

        // The absence of the whole file is no deletion, because --config may have been forgotten.
        return !own.Section.IsEmpty && !saved.InheritedKeys.Contains(key);
    }
}
