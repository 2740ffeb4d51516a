using System.CommandLine;
using System.Globalization;
using Akka.Configuration.Hocon;
using Paxi.Actors.Configuration;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary>
/// The fields of a workload file as command-line arguments, so that both are validated alike. They are in the section
/// <c>benchmark</c>, or at the top of a JSON file like the original Paxi's <c>benchmark.json</c>.
/// </summary>
internal sealed class BenchmarkSection
{
    private const string Section = "benchmark";

    private readonly string _source;
    private readonly bool _isFlat;

    private BenchmarkSection(string source, bool isFlat) => (_source, _isFlat) = (source, isFlat);

    /// <summary>The arguments that each known field stands for.</summary>
    public Dictionary<string, string[]> Arguments { get; } = [];

    /// <summary>The other fields of a JSON file. Forks of the original Paxi add their own.</summary>
    public List<string> Ignored { get; } = [];

    /// <param name="source">The file's name, for error messages.</param>
    /// <param name="text">The file's contents.</param>
    /// <param name="options">The command-line option for each field name.</param>
    /// <exception cref="UsageException">The file is invalid, or has no workload.</exception>
    public static BenchmarkSection Read(string source, string text, IReadOnlyDictionary<string, Option> options)
    {
        string? Known(string written) => options.Keys.FirstOrDefault(name => Letters(name) == Letters(written));

        var file = Parse(source, text);
        var root = file.Content.IsEmpty ? [] : file.Content.Root.GetObject()?.Items ?? [];
        var inner = root.FirstOrDefault(static field => Letters(field.Key) == Letters(Section)).Value?.GetObject();
        if (inner is null && !(file.IsJson && root.Keys.Any(written => Known(written) is not null)))
        {
            throw new UsageException($"{source} has no 'benchmark' section");
        }

        var section = new BenchmarkSection(source, isFlat: inner is null);
        var spellings = new Dictionary<string, string>();
        foreach (var (written, value) in inner?.Items ?? root)
        {
            var name = Known(written);
            if (file.IsJson && (name is null || HoconValues.IsNull(value)))
            {
                section.Ignored.Add(ValueText.Escape(written));
            }
            else if (name is null)
            {
                throw new UsageException(
                    $"{source}: benchmark has no field {written}; the fields are {string.Join(", ", options.Keys)}");
            }
            else if (spellings.TryAdd(name, written))
            {
                section.Arguments[name] = section.ArgumentsOf(name, value, options[name]);
            }
            else
            {
                throw section.Wrong($"{spellings[name]} and {written} are the same field; remove one of them");
            }
        }

        return section;
    }

    public UsageException Wrong(string problem) => new($"{_source}: benchmark: {problem}");

    /// <summary>The original Paxi ignores case. Its sample file has Zipfian_s, but its code reads ZipfianS.</summary>
    private static string Letters(string name) => name.Replace("_", "", StringComparison.Ordinal).ToUpperInvariant();

    private static HoconFile Parse(string source, string text)
    {
        try
        {
            return HoconFile.Parse(source, text);
        }
        catch (ConfigurationException fault)
        {
            throw new UsageException(fault.Message);
        }
    }

    private string[] ArgumentsOf(string name, HoconValue value, Option option)
    {
        var text = value.IsString() ? value.GetString() ?? "null" : throw Wrong($"{name} must be a single value");
        if (option is Option<bool>)
        {
            return text.ToLowerInvariant() switch
            {
                "true" or "on" or "yes" => [option.Name],
                "false" or "off" or "no" => [],
                _ => throw Wrong($"{name} is '{text}'; expected true or false"),
            };
        }

        var number = double.TryParse(text, CultureInfo.InvariantCulture, out var parsed) ? parsed : double.NaN;
        return (name, number) switch
        {
            // In the original Paxi, this means no rate limit.
            ("Throttle", 0) => [],

            // The versions of the original that have a separate file count the writes in percent.
            ("W", > 1 and <= 100) when _isFlat => [option.Name, (number / 100).ToString(CultureInfo.InvariantCulture)],
            _ => [option.Name, text],
        };
    }
}
