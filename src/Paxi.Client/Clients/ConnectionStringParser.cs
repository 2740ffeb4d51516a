using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Clients;

/// <summary>
/// Reads <c>HOST:PORT,HOST:PORT,OPTION=VALUE</c>. An error gives the position of the item and never its text, which may
/// be part of a secret.
/// </summary>
internal static class ConnectionStringParser
{
    private const string Names = "zone, timeout, retry-interval, read, cluster-id, learn-members, host, token, "
        + "token-file, authority, certificate, key, password";

    /// <exception cref="ConfigurationException">An item is invalid, or there is no address.</exception>
    public static (ImmutableArray<Contact> Contacts, PaxiConnectionOptions Options) Parse(string text)
    {
        var (contacts, options) = (new List<Contact>(), new PaxiConnectionOptions());
        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var parts = text.Split(',');
        var items = parts.SelectMany(part => parts.Length > 1 && IsOneItem(part) ? [part] : SplitAtSemicolons(part))
            .Select(static item => item.Trim()).Where(static item => item.Length > 0);
        foreach (var (index, item) in items.Index())
        {
            try
            {
                if (item.Split('=', 2, StringSplitOptions.TrimEntries) is [var spelling, var value])
                {
                    var name = FindOption(spelling) ?? spelling;
                    Set(options, name, value);
                    Require(seen.Add(name), "this option is given twice");
                    Require(value.Length > 0, "this option has no value");
                }
                else
                {
                    contacts.Add(Address(item));
                }
            }
            catch (FormatException fault)
            {
                throw new ConfigurationException($"item {index + 1} of the connection string: {fault.Message}", fault);
            }
        }

        return contacts.Count is 0 or > VoteSet.MaxMembers
            ? throw new ConfigurationException(
                $"the connection string needs 1 to {VoteSet.MaxMembers} addresses, as in \"HOST:PORT,HOST:PORT\"")
            : ([.. contacts.DistinctBy(static contact => (contact.Host, contact.Port))], options);
    }

    /// <summary>Between commas, free text keeps all of its semicolons.</summary>
    private static bool IsOneItem(string part) => OptionOf(part) is "host" || IsSecretOrPath(OptionOf(part));

    private static bool IsSecretOrPath(string? option) =>
        option is "token" or "token-file" or "authority" or "certificate" or "key" or "password";

    private static string? OptionOf(string item) => item.Split('=', 2) is [var name, _] ? FindOption(name) : null;

    /// <summary>A secret or a path may contain semicolons, so there one separates only if an option follows.</summary>
    private static List<string> SplitAtSemicolons(string text)
    {
        List<string> items = [];
        var isInText = false;
        foreach (var part in text.Split(';'))
        {
            var option = OptionOf(part);
            if (isInText && option is null)
            {
                items[^1] += $";{part}";
            }
            else
            {
                items.Add(part);
                isInText = IsSecretOrPath(option);
            }
        }

        return items;
    }

    /// <summary>Accepts an option's name in HOCON and in <c>appsettings.json</c>, with or without sections.</summary>
    private static string? FindOption(string spelling)
    {
        var path = Letters(spelling).Split('.', ':');
        return path[..^1].All(static section => section is "paxi" or "client" or "tls" or "access")
            ? Array.Find(Names.Split(", "), name => Letters(name) == path[^1])
            : null;

        static string Letters(string name) => string.Concat(name.Trim().ToLowerInvariant().Split('-', '_'));
    }

    private static Contact Address(string item)
    {
        Require(Contact.Find(item) is not { IsRest: true }, "use HOST:PORT from paxi.address, not the REST address");
        var contact = Contact.FindActorSystem(item)
            ?? throw new FormatException("it must be HOST:PORT or OPTION=VALUE, and commas must separate the items");
        Require(!Contact.IsAny(contact.Host), "this is a wildcard address; use the machine's name or IP address");
        return contact;
    }

    private static void Set(PaxiConnectionOptions options, string name, string value) => _ = name switch
    {
        "zone" => (object?)(options.Zone = ushort.TryParse(value, CultureInfo.InvariantCulture, out var zone)
            ? zone
            : throw new FormatException("zone must be the number of a zone, such as 2")),
        "timeout" => options.Timeout = Duration(name, value),
        "retry-interval" => options.RetryInterval = double.TryParse(value, CultureInfo.InvariantCulture, out _)
            ? throw new FormatException("retry-interval needs a unit, as in 500ms or 2s")
            : Duration(name, value),
        "read" => options.Read = value.ToLowerInvariant() is "log" or "leader" or "quorum" or "any"
            ? Enum.Parse<ReadMode>(value, ignoreCase: true)
            : throw new FormatException("read must be log, leader, quorum or any"),
        "cluster-id" => options.ClusterId = ClusterIdSetting.Accepts(value)
            ? value
            : throw new FormatException($"cluster-id must be {ClusterIdSetting.MayBe}"),
        "learn-members" => options.LearnMembers = value.ToLowerInvariant() switch
        {
            "true" or "on" => true,
            "false" or "off" => false,
            _ => throw new FormatException("learn-members must be true, false, on or off"),
        },
        "host" => options.Host = value,
        "token" => options.Token = value,
        "token-file" => options.TokenFile = value,
        "authority" => (options.Tls ??= new()).Authority = value,
        "certificate" => (options.Tls ??= new()).Certificate = value,
        "key" => (options.Tls ??= new()).Key = value,
        "password" => (options.Tls ??= new()).Password = value,
        _ => throw new FormatException($"unknown option; commas must separate the items, and the options are {Names}"),
    };

    private static TimeSpan Duration(string name, string value) =>
        Milliseconds(value) is { } milliseconds and >= 1 and < TimeSpan.MillisecondsPerDay
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw new FormatException(
                $"{name} must be a duration of at least 1 ms and less than a day, such as 500ms, 5s, 2m or 00:00:05");

    /// <summary>A bare number is in seconds, as on the command line.</summary>
    private static double? Milliseconds(string value)
    {
        // TimeSpan would read 0:30 as 30 minutes, so all three fields are required.
        if (value.AsSpan().Count(':') == 2 && TimeSpan.TryParse(value, CultureInfo.InvariantCulture, out var time))
        {
            return time.TotalMilliseconds;
        }

        var number = value.TrimEnd('m', 's');
        if (!double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var count))
        {
            return SettingKind.TimeOf(value);
        }

        // Other clients read a bare number as milliseconds.
        Require(number != value || count < 100, "a duration of 100 or more needs a unit, as in 5000ms or 120s");
        return count * SettingKind.TimeOf(number == value ? "1s" : $"1{value[number.Length..]}");
    }

    private static void Require(bool holds, string error)
    {
        if (!holds)
        {
            throw new FormatException(error);
        }
    }
}
