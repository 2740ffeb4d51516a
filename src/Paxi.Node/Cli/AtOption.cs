using System.CommandLine;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Node.Common;
using Paxi.Node.Discovery;

namespace Paxi.Node.Cli;

/// <summary>
/// The option <c>--at</c>, and the choice of a client's cluster. The order of precedence is <c>--at</c> or
/// <c>--config</c>, the environment variable, the file in the current directory, and <see cref="LocalLookup"/>.
/// </summary>
internal static class AtOption
{
    public const string Name = "--at";
    public const string Variable = "PAXI_AT";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    public static Option<string?> Create() => Inputs.Word(Name, "ADDRESS",
        $"get the configuration from a running replica instead of a file: {Contact.Forms} (default: {Variable}). "
        + $"{Variable} takes precedence over {PaxiSettings.DefaultFile}, but not over --config");

    /// <summary>Returns a client that fetches the configuration, or null if no address is selected.</summary>
    /// <param name="variable">The value of <see cref="Variable"/>; an empty one counts as unset.</param>
    /// <exception cref="UsageException">Both options are given.</exception>
    /// <exception cref="ConfigurationException">The address is invalid.</exception>
    public static DiscoveryClient? Choose(
        string? at, string? config, string? variable, TimeSpan? timeout = null, SettingsOverrides? credentials = null)
    {
        return (at, config) switch
        {
            (not null, not null) => throw new UsageException("--at and --config cannot be used together"),
            (not null, null) => Ask(Name, at),
            (null, null) when !string.IsNullOrWhiteSpace(variable) => Ask(Variable, variable),
            (null, not null) when OriginalConfiguration.IsAt(config) =>
                AskReplicasIn(config, timeout ?? RequestTimeout, credentials ?? SettingsOverrides.None),
            _ => null,
        };

        DiscoveryClient Ask(string option, string text) => new(
            option, Contact.ParseList(option, text, anySystem: true), timeout ?? RequestTimeout,
            MachineSettings.Load(null, credentials ?? SettingsOverrides.None));
    }

    /// <summary>A node file lacks the cluster's settings, so they are fetched from its node or a seed node.</summary>
    public static DiscoveryClient ForNodeFile(PaxiSettings settings, TimeSpan? timeout)
    {
        var nodes = NodeFile.SeedsOf(settings.Akka).Prepend($"{settings.Replicas[0].Remote}");
        return new DiscoveryClient(
            $"{settings.Source}:", [.. nodes.Select(static node => Contact.Find(node)).OfType<Contact>().Distinct()],
            timeout ?? RequestTimeout, MachineSettings.OfFile(settings));
    }

    /// <summary>The original Paxi's file does not name the protocol, so its replicas are asked.</summary>
    private static DiscoveryClient AskReplicasIn(string config, TimeSpan timeout, SettingsOverrides credentials)
    {
        var addresses = PaxiSettings.Load(config, SettingsOverrides.None).Replicas
            .Select(static replica => replica.Rest?.ToString() ?? replica.Remote.ToString());
        var contacts = Contact.ParseList(config, string.Join(',', addresses));
        return new DiscoveryClient($"{config}:", contacts, timeout, MachineSettings.Load(config, credentials));
    }
}
