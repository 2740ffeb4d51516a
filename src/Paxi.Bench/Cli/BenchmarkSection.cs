using System.CommandLine;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary>Converts a HOCON file's <c>benchmark</c> section to arguments, so both are validated alike.</summary>
internal static class BenchmarkSection
{
    private const string Section = "benchmark";
    private const string Rate = "Throttle";

    /// <param name="source">The file's name, for error messages.</param>
    /// <param name="text">The file's contents.</param>
    /// <param name="options">The command-line option for each field name.</param>
    /// <exception cref="UsageException">The HOCON is invalid, lacks the section or has an unknown field.</exception>
    public static List<string> Arguments(string source, string text, IReadOnlyDictionary<string, Option> options)
    {
        var arguments = new List<string>();
        var spellings = new Dictionary<string, string>();
        foreach (var (written, value) in Fields(source, text))
        {
            var name = options.Keys.FirstOrDefault(known => Letters(known) == Letters(written))
                ?? throw new UsageException(
                    $"{source}: benchmark has no field {written}; the fields are {string.Join(", ", options.Keys)}");
            if (!spellings.TryAdd(name, written))
            {
                throw new UsageException(
                    $"{source}: benchmark: {spellings[name]} and {written} are the same field; remove one of them");
            }

            if (!value.IsString())
            {
                throw new UsageException($"{source}: benchmark: {name} must be a single value");
            }

            Add(arguments, source, name, value.GetString() ?? "null", options[name]);
        }

        return arguments;
    }

    /// <summary>The original Paxi ignores case. Its sample file has Zipfian_s, but its code reads ZipfianS.</summary>
    private static string Letters(string name) => name.Replace("_", "", StringComparison.Ordinal).ToUpperInvariant();

    private static Dictionary<string, HoconValue> Fields(string source, string text)
    {
        try
        {
            var content = HoconText.Parse(source, text);
            var root = content.IsEmpty ? null : content.GetValue(Section);
            return root is not null && root.IsObject() ? root.GetObject().Items
                : throw new UsageException($"{source} has no 'benchmark' section");
        }
        catch (ConfigurationException fault)
        {
            throw new UsageException(fault.Message);
        }
    }

    private static void Add(List<string> arguments, string source, string name, string value, Option option)
    {
        if (option is Option<bool>)
        {
            switch (value.ToLowerInvariant())
            {
                case "true" or "on" or "yes":
                    arguments.Add(option.Name);
                    return;
                case "false" or "off" or "no":
                    return;
                default:
                    throw new UsageException($"{source}: benchmark: {name} is '{value}'; expected true or false");
            }
        }

        // In the original Paxi, Throttle = 0 means no rate limit.
        if (name != Rate || value != "0")
        {
            arguments.Add(option.Name);
            arguments.Add(value);
        }
    }
}
