using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Replaces the references of a parsed text, such as <c>${paxi.data}</c>, by their values, and enforces the limits on
/// depth and expanded size. Each value is visited once, however often it is referenced. Standard HOCON merges a
/// referenced section with other keys, but Akka's tree would drop one of the two, so that is refused.
/// </summary>
internal sealed class HoconReferences(HoconValue root)
{
    private readonly List<HoconSubstitution> _all = [];
    private readonly List<HoconSubstitution> _overridden = [];
    private readonly Dictionary<HoconSubstitution, HoconValue> _targets = [];
    private readonly Dictionary<HoconSubstitution, HoconValue> _sections = [];
    private readonly Dictionary<HoconValue, Extent> _finished = [];

    /// <summary>The references that are being followed.</summary>
    private readonly Stack<HoconSubstitution> _open = [];

    /// <summary>The characters that all replaced references have added.</summary>
    private long _added;

    /// <summary>Adds a reference to a value. A reference to that same value means its earlier content.</summary>
    /// <param name="earlier">What the current assignment replaces, if anything.</param>
    public void Append(HoconValue value, string path, HoconValue? earlier)
    {
        var reference = new HoconSubstitution(path);
        var isOwn = path.Split('.').Aggregate<string, HoconValue?>(root, Child) == value;
        if (isOwn && value.IsObject())
        {
            // An object keeps its earlier keys anyway.
            return;
        }

        if (isOwn)
        {
            _targets[reference] = earlier ?? throw new FormatException(
                $"{Show(reference)} refers to its own key, which has no earlier value; defaults cannot be referenced");
        }

        _all.Add(reference);
        value.AppendValue(reference);
    }

    /// <summary>Notes that a section takes the place of this value.</summary>
    public void Override(HoconValue? value) => _overridden.AddRange(value?.Values.OfType<HoconSubstitution>() ?? []);

    /// <exception cref="FormatException">A reference has no value or is merged, or a limit is exceeded.</exception>
    public void Replace()
    {
        // A misspelled reference is an error even if a later line overrides its value.
        _all.ForEach(reference => TargetOf(reference));
        if (_overridden.Find(reference => SectionOf(TargetOf(reference)).IsObject()) is { } extended)
        {
            throw CannotMerge(extended);
        }

        Finish(root, depth: 0);
    }

    private static HoconValue? Child(HoconValue? section, string key) => section?.GetChildObject(key);

    private static string Show(HoconSubstitution reference) => $"${{{HoconValues.Excerpt(reference.Path)}}}";

    private static FormatException CannotMerge(HoconSubstitution reference) =>
        new($"{Show(reference)} would be merged with a section or another value of the same key, which is not "
            + "supported; write out the keys of that section, or put them into an included file");

    /// <summary>The element that stands for a value without references.</summary>
    private static IHoconElement ElementOf(HoconValue value)
    {
        if (value.IsObject())
        {
            return value.GetObject();
        }

        if (value.IsString())
        {
            return new HoconLiteral { Value = value.GetString() ?? "" };
        }

        var list = new HoconArray();
        list.AddRange(value.GetArray());
        return list;
    }

    private static void RequireSize(long characters)
    {
        if (characters > HoconLimits.MaxExpandedCharacters)
        {
            throw new FormatException($"it has more than {HoconLimits.MaxExpandedCharacters} characters when its "
                + "references are replaced and each value has its full key; use fewer references or shorter keys");
        }
    }

    private HoconValue TargetOf(HoconSubstitution reference)
    {
        if (_targets.TryGetValue(reference, out var known))
        {
            return known;
        }

        Open(reference);
        var target = root;
        foreach (var key in reference.Path.Split('.'))
        {
            target = Child(SectionOf(target), key) ?? throw new FormatException(
                $"{Show(reference)} refers to a key that is not set; defaults cannot be referenced");
        }

        _open.Pop();
        _targets.Add(reference, target);
        return target;
    }

    /// <summary>Follows a value that is a reference, so that a path can lead through it.</summary>
    private HoconValue SectionOf(HoconValue value)
    {
        if (value.Values is not [HoconSubstitution reference, ..])
        {
            return value;
        }

        if (!_sections.TryGetValue(reference, out var section))
        {
            var target = TargetOf(reference);
            Open(reference);
            section = SectionOf(target);
            _open.Pop();
            _sections.Add(reference, section);
        }

        return section;
    }

    private void Open(HoconSubstitution reference)
    {
        if (_open.Contains(reference))
        {
            throw new FormatException($"{Show(reference)} is part of a cycle of references; replace it by a value");
        }

        _open.Push(reference);
        RequireDepth(_open.Count);
    }

    private void RequireDepth(int depth)
    {
        if (depth > HoconLimits.MaxDepth)
        {
            var where = _open.TryPeek(out var reference) ? $" at {Show(reference)}" : "";
            throw new FormatException(
                $"keys, lists and references are nested more than {HoconLimits.MaxDepth} levels deep{where}");
        }
    }

    /// <summary>Replaces the references in a value and in all that it contains.</summary>
    private Extent Finish(HoconValue value, int depth)
    {
        if (_finished.TryGetValue(value, out var known))
        {
            RequireDepth(depth + known.Levels);
            return known;
        }

        RequireDepth(depth);
        var firstReference = value.Values.Find(static part => part is HoconSubstitution) as HoconSubstitution;
        var extent = new Extent(Characters: 1, Values: 1, Levels: 0);
        for (var index = 0; index < value.Values.Count; index++)
        {
            extent = value.Values[index] switch
            {
                HoconObject section => section.Items.Aggregate(
                    extent, (sum, field) => sum.With(Finish(field.Value, depth + 1), field.Key.Length)),
                HoconArray list => list.Aggregate(extent, (sum, item) => sum.With(Finish(item, depth + 1))),
                HoconSubstitution reference => extent.With(Substitute(value, index, reference, depth)),
                var text => extent with { Characters = extent.Characters + Math.Max(1, text.GetString().Length) },
            };
        }

        if (firstReference is not null && HoconValues.HasTextBesideList(value))
        {
            throw new FormatException(
                $"the value with {Show(firstReference)} has text beside a list; put every item in square brackets");
        }

        RequireSize(extent.Characters);
        _finished.Add(value, extent);
        return extent;
    }

    private Extent Substitute(HoconValue value, int index, HoconSubstitution reference, int depth)
    {
        var target = _targets[reference];
        Open(reference);
        var extent = Finish(target, depth + 1);
        _open.Pop();
        var isSection = target.IsObject() || value.IsObject();
        if (isSection && value.Values.Exists(part => part != reference && !HoconValues.IsBlank(part)))
        {
            throw CannotMerge(reference);
        }

        _added += extent.Characters;
        RequireSize(_added);
        value.Values[index] = ElementOf(target);
        return extent;
    }

    /// <summary>The size of a value when its references are replaced.</summary>
    /// <param name="Characters">Its text, with the keys below it.</param>
    /// <param name="Values">The number of values in it, including itself.</param>
    /// <param name="Levels">The levels below it.</param>
    private readonly record struct Extent(long Characters, long Values, int Levels)
    {
        /// <summary>Adds an inner value. Its key is a part of the full key of every value in it.</summary>
        public Extent With(Extent inner, int keyLength = 0) => new(
            Characters + inner.Characters + (keyLength * inner.Values),
            Values + inner.Values,
            Math.Max(Levels, inner.Levels + 1));
    }
}
