using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Replaces the references of a parsed text, such as <c>${paxi.data}</c>, by their values, and enforces the limits on
/// depth and expanded size. Each value is visited once, however often it is referenced. As in standard HOCON, a
/// referenced section is merged with the other sections of its key. Akka's tree would drop one of them.
/// </summary>
internal sealed class HoconReferences(HoconValue root)
{
    /// <summary>A merged key takes the time and memory of about this many characters.</summary>
    private const int MergeCost = 64;

    private readonly List<HoconSubstitution> _all = [];
    private readonly List<HoconSubstitution> _extended = [];
    private readonly Dictionary<HoconSubstitution, HoconValue> _targets = [];
    private readonly Dictionary<HoconSubstitution, HoconValue> _sections = [];
    private readonly Dictionary<HoconValue, Extent> _finished = [];

    /// <summary>What a key had before its last value, the oldest first, until they are merged.</summary>
    private readonly Dictionary<HoconValue, List<HoconValue>> _layers = [];

    /// <summary>Sections that follow another value, such as null. They inherit no keys from before it.</summary>
    private readonly HashSet<HoconValue> _restarted = [];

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

        if (value.IsObject())
        {
            SetAside(value);
        }

        _all.Add(reference);
        value.AppendValue(reference);
    }

    /// <summary>Notes that a section follows this value on its line.</summary>
    public void RequireSection(HoconValue value) => _extended.AddRange(value.Values.OfType<HoconSubstitution>());

    /// <summary>Empties a value for its next assignment, which is merged with it if both are sections.</summary>
    /// <returns>The former content; null if there was none.</returns>
    public HoconValue? SetAside(HoconValue value)
    {
        if (value.Values.Count == 0)
        {
            return null;
        }

        var earlier = new HoconValue();
        earlier.Values.AddRange(value.Values);
        value.Clear();
        _layers.TryAdd(value, []);
        _layers[value].Add(earlier);
        return earlier;
    }

    /// <exception cref="FormatException">A reference has no valid value, or a limit is exceeded.</exception>
    public void Replace()
    {
        // A misspelled reference is an error even if a later line overrides its value.
        _all.ForEach(reference => TargetOf(reference));
        if (_extended.Find(reference => !SectionOf(TargetOf(reference)).IsObject()) is { } extended)
        {
            throw new FormatException($"a {{ follows {Show(extended)}, which is no section; remove one of them");
        }

        Finish(root, depth: 0);
    }

    private static HoconValue? Child(HoconValue? section, string key) => section?.GetChildObject(key);

    private static string Show(HoconSubstitution reference) => $"${{{HoconValues.Excerpt(reference.Path)}}}";

    private static void RequireAlone(HoconSubstitution section, HoconValue value)
    {
        if (value.Values.Exists(part => part != section && !HoconValues.IsBlank(part)))
        {
            throw new FormatException($"{Show(section)} is a section, and has another value beside it; "
                + "to merge sections, assign each of them on its own line");
        }
    }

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

    /// <summary>The value in which a path continues.</summary>
    private HoconValue SectionOf(HoconValue value)
    {
        Merge(value);
        return Follow(value);
    }

    /// <summary>Joins the sections that a key was given since it last had another value. Later keys win.</summary>
    private void Merge(HoconValue value)
    {
        if (!_layers.Remove(value, out var layers))
        {
            return;
        }

        var sections = new Stack<HoconObject>();
        var isRestarted = false;
        foreach (var layer in layers.Append(value).Reverse().TakeWhile(_ => !isRestarted))
        {
            var section = Follow(layer);
            isRestarted = !section.IsObject() || _restarted.Contains(section);
            if (!section.IsObject())
            {
                break;
            }

            if (layer.Values is [HoconSubstitution reference, ..])
            {
                RequireAlone(reference, layer);
            }

            sections.Push(section.GetObject());
        }

        if (sections.Count == 0)
        {
            return;
        }

        if (isRestarted)
        {
            _restarted.Add(value);
        }

        var merged = new HoconObject();
        foreach (var (key, field) in sections.SelectMany(static section => section.Items))
        {
            _added += key.Length + MergeCost;
            RequireSize(_added);
            merged.Items[key] = merged.Items.TryGetValue(key, out var earlier) ? Layered(key, earlier, field) : field;
        }

        value.NewValue(merged);
    }

    /// <summary>A new value, because the two are also parts of other sections, which must not change.</summary>
    private HoconValue Layered(string key, HoconValue earlier, HoconValue later)
    {
        // Text, null or a list replaces the earlier value.
        if (later.Values is not [HoconObject or HoconSubstitution, ..])
        {
            return later;
        }

        var layered = ReferenceTo(later);
        _layers.Add(layered, [ReferenceTo(earlier)]);
        return layered;

        HoconValue ReferenceTo(HoconValue target)
        {
            var reference = new HoconSubstitution(key);
            _targets.Add(reference, target);
            var value = new HoconValue();
            value.AppendValue(reference);
            return value;
        }
    }

    /// <summary>The value itself, or what it refers to.</summary>
    private HoconValue Follow(HoconValue value)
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
        Merge(value);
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
        if (target.IsObject())
        {
            RequireAlone(reference, value);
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
